add_module(key_lookup DEPS base config rt wire metadata storage client lookup server replication
  apis)
