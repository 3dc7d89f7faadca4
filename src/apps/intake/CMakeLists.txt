add_module(intake DEPS base config rt wire record logformat client server node http metrics)
