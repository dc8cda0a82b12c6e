scan_guess: about 50
tag_guess: all 200
counter_guess: the old price
move_guess: in both
