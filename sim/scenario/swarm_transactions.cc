#include "sim/scenario/swarm_transactions.h"

#include <memory>

#include "sim/scenario/bank.h"

namespace moldau::sim {
namespace {

class TransactionsFeature final : public SwarmFeature {
 public:
  TransactionsFeature(FeaturePair& pair, base::Rng rng) : pair_(&pair), rng_(rng) {}

  void shape(ClusterShape& shape) override { shape.table = true; }

  bool begin(ClusterWorld& world) override {
    trial_ = &world.trial();
    bank_ =
        std::make_unique<Bank>(world.servers(), BankHabits{.topic_configs = pair_->topic_configs},
                               rng_.fork(), trial_->problems());
    bank_->open();
    pair_->topics.emplace_back(kAccountsTopic);
    return await_commits();
  }

  bool episode(int /*round*/) override { return await_commits(); }

  bool finish() override {
    bank_->wind_down();
    return trial_->run_until([this] { return bank_->finished(); }, kProgressLimit,
                             "the tellers do not come to their end") &&
           verify();
  }

  bool verify() override {
    bank_->verify();
    return trial_->problems().empty();
  }

 private:
  bool await_commits() {
    bank_->expect_progress();
    return trial_->run_until([this] { return bank_->progressed(); }, kProgressLimit,
                             "a teller commits nothing any more");
  }

  FeaturePair* pair_;
  base::Rng rng_;
  Trial* trial_ = nullptr;
  std::unique_ptr<Bank> bank_;
};

}  // namespace

std::unique_ptr<SwarmFeature> make_transactions_feature(FeaturePair& pair, base::Rng rng) {
  return std::make_unique<TransactionsFeature>(pair, rng);
}

}  // namespace moldau::sim
