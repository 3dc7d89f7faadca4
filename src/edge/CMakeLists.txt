add_module(edge
  DEPS base config rt wire security client relay server node console)
