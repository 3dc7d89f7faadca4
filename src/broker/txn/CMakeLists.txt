add_module(txn DEPS base wire coord)
plant_for_sim(txn internal/transitions.cc transaction_coordinator.cc)
