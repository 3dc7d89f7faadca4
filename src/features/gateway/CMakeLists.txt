add_module(gateway
  DEPS base config rt wire record metadata coord client peers tunnel server replication coordinator
       share apis)
