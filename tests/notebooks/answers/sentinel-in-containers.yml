volume_guess: "60"
first_pod_guess: it's acknowledged, and later lost
ghost_guess: one
address_guess: they make it a replica, which erases its data
dns_guess: about 40 s
ips_guess: a replica takes over with all of them
