add_module(schema_client DEPS base config rt wire record security serde client TEST_DEPS sim_runtime)
