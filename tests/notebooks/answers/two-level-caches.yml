reconnect_guess: never
failover_guess: only the one with pub/sub
hung_guess: the old price
bound_guess: 0.3 s
