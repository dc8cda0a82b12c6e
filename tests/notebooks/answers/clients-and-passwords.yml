silence_guess: not until the old master wakes up
kept_guess: none
twice_guess: 2
