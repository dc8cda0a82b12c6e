order_guess: none
ttl_guess: a little more than 5 s
lag_guess: "nothing: the cache can stay wrong forever"
age_guess: 69
