add_module(gateway
  DEPS base config rt wire record metadata coord client relay server replication coordinator apis)
