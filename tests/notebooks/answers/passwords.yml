stale_guess: Paris
wake_guess: a replica that can't log in, and serves stale data
blind_guess: they consider the master down, but can't replace it
right_guess: +config|rewrite
change_guess: nobody who is already connected
lines_guess: 12
