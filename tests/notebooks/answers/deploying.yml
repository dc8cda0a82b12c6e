format_guess: both
both_guess: the new worker
rollback_guess: 35
