scan_guess: about 50
tag_guess: 200
counter_guess: the old price
move_guess: in both
