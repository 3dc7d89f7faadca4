// A node as the tests of the console want it.
#pragma once

#include "node/admin.h"

namespace moldau::console {

class FakeAdmin final : public broker::Admin {
 public:
  rt::Task<broker::NodeSnapshot> snapshot() override { co_return node; }
  rt::Task<broker::TopicsSnapshot> topics() override { co_return seen; }
  rt::Task<broker::MetricFamilies> feature_metrics() override { co_return {}; }
  rt::Task<broker::GroupLags> group_lags() override { co_return groups; }
  rt::Task<broker::Health> health() override { co_return findings; }
  rt::Task<broker::CheckInputs> check_inputs() override { co_return inputs; }
  rt::Task<broker::DiskSpaces> disk_spaces() override { co_return disks; }
  rt::Task<broker::HttpAdmission> admit(broker::HttpCaller caller,
                                        std::vector<broker::HttpRight>) override {
    asked = std::move(caller);
    co_return admission;
  }
  rt::Task<broker::MetricsAdmission> admit_to_metrics(broker::HttpCaller) override {
    if (!admission) co_return std::unexpected(admission.error());
    co_return visible;
  }
  void audit_tls_login(rt::Loop&, std::string_view, const broker::LocalClient&,
                       std::string_view) override {}
  std::optional<client::ClusterOptions> client_options(rt::Loop&,
                                                       const broker::LocalClient& who) override {
    clients.push_back(who);
    return client::ClusterOptions{};
  }
  [[nodiscard]] std::uint64_t logins_version() const override { return logins; }
  std::size_t batch_bytes_max(const base::TopicName&) override { return std::size_t{1} << 20; }
  [[nodiscard]] base::Timestamp stamp_time(const rt::Loop& on) const override {
    return on.wall_now();
  }
  [[nodiscard]] bool ready() const override { return is_ready; }
  [[nodiscard]] std::size_t replicas_behind() const override { return behind; }
  [[nodiscard]] std::string_view stage() const override { return "recovering its logs"; }
  [[nodiscard]] std::string_view api_name(std::int16_t) const override { return "Produce"; }

  bool is_ready = false;
  std::size_t behind = 0;
  std::uint64_t logins = 0;
  broker::HttpCaller asked;
  std::vector<broker::LocalClient> clients;
  broker::HttpAdmission admission;
  broker::VisibleNames visible;
  broker::NodeSnapshot node;
  broker::TopicsSnapshot seen;
  broker::GroupLags groups;
  broker::Health findings;
  broker::CheckInputs inputs;
  broker::DiskSpaces disks;
};

}  // namespace moldau::console
