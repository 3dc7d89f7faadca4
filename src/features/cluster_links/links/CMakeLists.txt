add_module(links DEPS base config pattern wire record security logstate metadata link_state txn raft
           controller)
plant_for_sim(links cut_plan.cc epoch_plan.cc mirror_plan.cc promotion_plan.cc settings_plan.cc
              term_ends.cc versions.cc)
