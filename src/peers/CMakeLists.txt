add_module(peers
  DEPS base rt wire client)
