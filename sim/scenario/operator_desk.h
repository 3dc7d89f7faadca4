// OperatorDesk has the tools of an operator of three regions: it looks at them, and is their
// producer and their consumer. Called from outside the loops.
#pragma once

#include <array>
#include <memory>
#include <string>
#include <vector>

#include "client/group_member.h"
#include "client/transactional_producer.h"
#include "sim/scenario/operator_model.h"
#include "sim/scenario/regions.h"

namespace moldau::sim {

inline constexpr std::string_view kOperatorsGroup = "readers";

// A client for one command, as the command line has it.
class BriefClient {
 public:
  BriefClient(Regions& world, std::size_t region);
  BriefClient(const BriefClient&) = delete;
  BriefClient& operator=(const BriefClient&) = delete;
  ~BriefClient() { world_->run(cluster_.close()); }

  [[nodiscard]] client::Cluster* get() { return &cluster_; }

 private:
  Regions* world_;
  client::Cluster cluster_;
};

class OperatorDesk {
 public:
  explicit OperatorDesk(Regions& world) : world_(&world) {}
  OperatorDesk(const OperatorDesk&) = delete;
  OperatorDesk& operator=(const OperatorDesk&) = delete;
  ~OperatorDesk();

  // --- Looks
  // Only the topics' metadata, of the regions that serve; it takes no time.
  [[nodiscard]] RegionsView glance() const;
  // The others need all nodes.
  void add_logs(RegionsView& view);
  void add_links(RegionsView& view, bool ask_sources);
  void add_offsets(RegionsView& view);

  // --- Clients
  [[nodiscard]] std::vector<SentRecord> new_records(const SeenTopic& topic, std::size_t count);
  // A few at a time, with pauses up to `gap`, until one fails or `*stop` is set.
  rt::Task<> write(client::Cluster* cluster, std::string topic, std::vector<SentRecord>* records,
                   base::Duration gap, const bool* stop);
  // A region has one transaction at a time.
  [[nodiscard]] bool has_transaction(std::size_t region) const;
  void begin_transaction(const TopicAt& place, const std::vector<SentRecord>& records,
                         std::vector<client::GroupOffset> offsets);
  void end_transaction(std::size_t region, bool commit);
  // Also one that a restore has brought back.
  void abort_any_transaction(std::size_t region);
  // A member of the group, until leave().
  void join(const TopicAt& place);
  void leave(std::size_t region);

 private:
  template <class Role>
  struct Connected {
    template <class... Options>
    Connected(Regions& world, std::size_t region, Options... options)
        : client(world, region), role(*client.get(), std::move(options)...) {}

    BriefClient client;
    Role role;
  };

  Regions* world_;
  std::uint64_t values_ = 0;
  std::array<std::unique_ptr<Connected<client::TransactionalProducer>>, kRegions> transactions_;
  std::array<std::unique_ptr<Connected<client::GroupMember>>, kRegions> members_;
};

}  // namespace moldau::sim
