rollback_guess: 0, and there is no order
retry_guess: 2 items, and she is told yes
wait_guess: "yes"
limit_guess: "3"
