queue_guess: 3 and 2
behind_guess: the update is lost, without an error
claim_guess: 20
