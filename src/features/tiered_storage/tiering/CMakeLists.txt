add_module(tiering
  DEPS base config rt record logstate storage objects tier
  TEST_DEPS sim_runtime sim_bucket)
plant_for_sim(tiering archive.cc debts.cc era_gate.cc tier.cc
              tiered_log_copy.cc tiered_log_free.cc)
