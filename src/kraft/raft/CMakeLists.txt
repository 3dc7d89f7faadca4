add_module(raft DEPS base wire record)
plant_for_sim(raft snapshot.cc)
