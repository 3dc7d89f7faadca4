add_module(metrics DEPS base rt node http TEST_DEPS sim_runtime)
