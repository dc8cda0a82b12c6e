even_guess: more than that, but less than half
saved_guess: 1
cost_guess: about twice as long
which_guess: MGET of keys on different servers
lie_guess: less than 100
own_guess: 16
