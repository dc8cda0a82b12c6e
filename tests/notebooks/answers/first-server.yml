bytes_guess: 33
memory_guess: 168
city_guess: '*3\r\n$3\r\nSET\r\n$4\r\ncity\r\n$5\r\nParis\r\n'
