// NodeAdmin answers Admin's questions about a Broker. Loop 0.
#pragma once

#include "node/admin.h"
#include "node/broker.h"
#include "node/group_lag.h"

namespace moldau::broker {

class NodeAdmin final : public Admin {
 public:
  explicit NodeAdmin(Broker& broker) : broker_(&broker), group_lag_(broker) {}

  [[nodiscard]] rt::Task<NodeSnapshot> snapshot() override;
  [[nodiscard]] rt::Task<TopicsSnapshot> topics() override;
  [[nodiscard]] rt::Task<GroupLags> group_lags() override;
  [[nodiscard]] rt::Task<MetricFamilies> feature_metrics() override;
  [[nodiscard]] rt::Task<Health> health() override { co_return co_await broker_->health(); }
  [[nodiscard]] rt::Task<CheckInputs> check_inputs() override;
  [[nodiscard]] rt::Task<DiskSpaces> disk_spaces() override;
  void set_syslog_limit(const std::function<base::LimitUse()>& use) override {
    broker_->set_syslog_limit(use);
  }
  [[nodiscard]] bool ready() const override { return broker_->unready().empty(); }
  [[nodiscard]] std::size_t replicas_behind() const override;
  [[nodiscard]] std::string_view stage() const override { return broker_->unready(); }
  [[nodiscard]] rt::Task<HttpAdmission> admit(HttpCaller caller,
                                              std::vector<HttpRight> rights) override;
  [[nodiscard]] rt::Task<MetricsAdmission> admit_to_metrics(HttpCaller caller) override;
  void audit_tls_login(rt::Loop& loop, std::string_view listener, const LocalClient& who,
                       std::string_view failure) override;
  void count_time(const LocalClient& who, base::Duration spent) override;
  [[nodiscard]] std::uint64_t logins_version() const override;
  [[nodiscard]] std::optional<client::ClusterOptions> client_options(
      rt::Loop& loop, const LocalClient& who) override;
  [[nodiscard]] std::size_t batch_bytes_max(const base::TopicName& topic) override;
  [[nodiscard]] base::Timestamp stamp_time(const rt::Loop& on) const override;
  [[nodiscard]] std::string_view api_name(std::int16_t key) const override;

 private:
  Broker* broker_;
  GroupLagReader group_lag_;
  bool asks_disks_ = false;
  DiskSpaces last_spaces_;
};

}  // namespace moldau::broker
