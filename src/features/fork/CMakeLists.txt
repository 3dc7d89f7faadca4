add_module(fork DEPS base rt wire security metadata storage controller server replication apis)
