proxy_guess: never
host_guess: 3.6
master_guess: errors for about a third of its writes
racks_guess: lost writes, but no errors
brain_guess: after the link is repaired
alone_guess: a replica
sentinel_guess: about the same
