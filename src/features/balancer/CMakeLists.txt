add_module(balancer
  DEPS base config rt wire metadata storage balance controller controller_server replication membership apis)
