add_module(key_lookup DEPS base config rt wire metadata storage lookup server replication apis)
