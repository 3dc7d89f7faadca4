# The simulated runtime alone: what unit tests of shell modules run on (TEST_DEPS sim_runtime).
add_module(sim_runtime DEPS base rt)
