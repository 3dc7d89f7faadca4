add_module(raft DEPS base wire record)
plant_for_sim(raft internal/restored_voters.cc snapshot.cc)
