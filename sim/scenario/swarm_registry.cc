#include "sim/scenario/swarm_registry.h"

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "metadata/schemas_topic.h"
#include "sim/scenario/operations.h"
#include "sim/scenario/patient_client.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/schema_load.h"
#include "sim/scenario/standby.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

class RegistryFeature final : public SwarmFeature {
 public:
  RegistryFeature(FeaturePair& pair, base::Rng rng)
      : pair_(&pair),
        rng_(rng),
        // After a promotion, the old writer fails back under the faults of the next round.
        loss_round_(pair.has(Feature::kLinks) || rng_.chance(1, 2) ? 0 : kSwarmRounds - 1) {}

  void shape(ClusterShape& shape) override { shape.more.emplace_back(kRegistryListener); }

  void attach(ClusterWorld& world) override {
    world_ = &world;
    load_ = std::make_unique<SchemaLoad>(world, rng_.fork());
  }

  bool begin(ClusterWorld& /*world*/) override {
    load_->start(swarm_clients());
    return load_->progress();
  }

  // The swarm's own faults prefer the leaders of other topics.
  FaultEnd strike() override {
    const metadata::Partition now = world_->registration(partition_);
    if (!now.has_leader()) return {};
    return outages()[rng_.below(outages().size())](*world_, server_of(now.leader));
  }

  bool episode(int round) override {
    if (round != loss_round_) return true;
    if (pair_->standby != nullptr) return promote(*pair_->standby);
    return place_by_hand(*world_, partition_.topic, [this] { return elect_stale_replica(); });
  }

  bool finish() override {
    return (pair_->standby == nullptr || pair_->standby->heal()) && load_->progress() &&
           load_->stop() && verify();
  }

  bool verify() override {
    Standby* standby = pair_->standby;
    if (standby != nullptr && !(standby->await_mirror(partition_.topic.value()) &&
                                load_->verify(standby->client_options(Site::kStandby)))) {
      return false;
    }
    return load_->verify(swarm_clients()).has_value();
  }

 private:
  client::ClusterOptions swarm_clients() {
    client::ClusterOptions options = patient_client(world_->trial().world(), "schemas");
    options.channel.request_timeout = 2s;
    return options;
  }

  // The clients turn to the registry that has taken over.
  bool go_on_after_loss(const client::ClusterOptions& options, std::string_view mark) {
    load_->ledger().set_at_risk(false);
    const std::optional<std::size_t> given_up = load_->verify(options);
    if (!given_up) return false;
    load_->start(options);
    if (!load_->progress()) return false;
    if (*given_up > 0) world_->trial().mark(mark);
    return true;
  }

  bool promote(Standby& standby) {
    const std::string topic = partition_.topic.value();
    load_->ledger().set_at_risk(true);
    if (!standby.heal() || !standby.await_mirror(topic)) return false;
    standby.cut_off();
    if (!load_->progress() || !load_->stop() || !standby.fail_over(topic)) return false;
    load_->start_reader(swarm_clients());
    return go_on_after_loss(standby.client_options(Site::kStandby), "schema ids after a promotion");
  }

  bool set_min_isr(const std::optional<std::string>& value) {
    return set_topic_config(*world_, partition_.topic, "min.insync.replicas", value);
  }

  // Two brokers of three may be most of the voters. So the topic gets two replicas for the time,
  // and only one broker is ever down.
  bool elect_stale_replica() {
    const metadata::Partition before = world_->registration(partition_);
    const std::vector<base::BrokerId> all(before.replicas.begin(), before.replicas.end());
    const std::size_t first = rng_.below(all.size());
    const base::BrokerId ahead = all[first];
    const base::BrokerId stale = all[(first + 1) % all.size()];
    if (!set_min_isr("1") || !reassign(*world_, partition_, {{ahead, stale}}) ||
        !await_replicas(2) || !fall_behind(server_of(stale), server_of(ahead)) ||
        !elect_unclean(*world_, partition_)) {
      return false;
    }
    // The next ids are given with the old leader back, or while it is down.
    if (rng_.chance(1, 2) && !world_->heal()) return false;
    return go_on_after_loss(swarm_clients(), "schema ids after an unclean election") &&
           world_->heal() && reassign(*world_, partition_, all) && await_replicas(all.size()) &&
           set_min_isr(std::nullopt);
  }

  bool await_replicas(std::size_t count) {
    const auto missing = [&] {
      const metadata::Partition now = world_->registration(partition_);
      return now.replicas.size() == count && now.isr.size() == count ? "" : "it is not done";
    };
    return world_->trial().run_while(missing, kProgressLimit, "_schemas is reassigned") &&
           world_->heal();
  }

  // Leaves `_schemas` without a leader, and the server `ahead` down.
  bool fall_behind(std::size_t stale, std::size_t ahead) {
    Trial& trial = world_->trial();
    Servers& servers = world_->servers();
    const auto refuse = [&](bool refused) {
      trial.world().refuse(servers.machine(stale), servers.machine(ahead), kServerPort, refused);
    };
    world_->note(servers.machine(stale).name() + " falls behind in _schemas");
    trial.watch().spare(partition_.topic);
    load_->ledger().set_at_risk(true);
    trial.stop(stale);
    if (!load_->progress() || !load_->stop()) return false;
    refuse(true);
    trial.start();
    const auto absent = [&] {
      const auto image = servers.newest_image();
      const bool back = servers.all_serve() && image->broker(id_of_server(stale))->active();
      return back ? "" : "it does not serve";
    };
    if (!trial.run_while(absent, kProgressLimit, "the stale replica is started")) return false;
    world_->crash(ahead, power_or_process(rng_));
    refuse(false);
    const auto led = [this] {
      return world_->registration(partition_).has_leader() ? "it still leads" : "";
    };
    return trial.run_while(led, kProgressLimit, "the last replica of _schemas is dead");
  }

  FeaturePair* pair_;
  base::Rng rng_;
  int loss_round_;
  base::TopicPartition partition_{.topic = base::TopicName(std::string(metadata::kSchemasTopic)),
                                  .partition = base::PartitionIndex(0)};
  ClusterWorld* world_ = nullptr;
  std::unique_ptr<SchemaLoad> load_;
};

}  // namespace

std::unique_ptr<SwarmFeature> make_registry_feature(FeaturePair& pair, base::Rng rng) {
  return std::make_unique<RegistryFeature>(pair, rng);
}

}  // namespace moldau::sim
