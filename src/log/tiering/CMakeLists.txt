add_module(tiering
  DEPS base config rt record logstate storage objects tier
  TEST_DEPS sim_runtime)
