add_module(key_lookup DEPS base rt wire metadata storage lookup server replication apis)
