add_module(edge
  DEPS base config rt wire security client tunnel server node http metrics)
