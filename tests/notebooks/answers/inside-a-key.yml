growth_guess: it more than doubles
freed_guess: used_memory alone
encoding_guess: hashtable, then hashtable
