retry_guess: only the short outage
relay_guess: the key is deleted twice
second_guess: neither
undo_guess: 40
