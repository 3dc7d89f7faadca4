// Start, stop and metrics of the trail and the collector.
#include "audit/audit.h"

#include "audit/audit_collector.h"
#include "audit/audit_trail.h"

namespace moldau::broker {
namespace {

MetricFamilies audit_metrics(const AuditCounts& counts) {
  MetricFamily noted{"moldau_audit_entries_total", "Audit entries that this node has noted."};
  MetricFamily dropped{
      "moldau_audit_dropped_total",
      "Audit entries that will not reach the topic: over the rate, or too many waited."};
  for (std::size_t kind = 0; kind < kAuditKindNames.size(); ++kind) {
    const std::string name(kAuditKindNames[kind]);
    noted.add({{"kind", name}}, counts.noted[kind]);
    dropped.add({{"kind", name}}, counts.dropped[kind]);
  }
  MetricFamily waiting{"moldau_audit_waiting", "Audit entries that are not in the topic yet."};
  waiting.add({}, counts.waiting);
  MetricFamily not_in_file{"moldau_audit_not_in_file_total",
                           "Audit entries that could not be written to moldau.audit.file."};
  not_in_file.add({}, counts.not_in_file);
  return {noted, dropped, waiting, not_in_file};
}

class Audit final : public Feature {
 public:
  explicit Audit(BrokerServices& broker) : broker_(&broker), trail_(broker) {}

  void add_apis(ApiTable& table) override {
    table.divert(wire::ApiKey::kFetch, std::string(kAuditTopic),
                 Serve::with<&serve_audit_fetch>(&trail_));
  }
  rt::Task<std::expected<void, std::string>> start() override { co_return co_await trail_.start(); }
  void began_serving() override {
    if (!broker_->config().access.audit) return;
    collector_ = std::make_unique<AuditCollector>(*broker_, trail_);
  }
  rt::Task<> flush() override { co_await trail_.flush(); }
  void stop() override {
    if (collector_ != nullptr) collector_->stop();
  }
  rt::Task<> join() override {
    if (collector_ != nullptr) co_await collector_->join();
  }
  rt::Task<> close() override { co_await trail_.stop(); }
  rt::Task<MetricFamilies> metrics() override { co_return audit_metrics(trail_.counts()); }

 private:
  BrokerServices* broker_;
  AuditTrail trail_;
  std::unique_ptr<AuditCollector> collector_;  // after the trail, which its tasks read
};

}  // namespace

std::unique_ptr<Feature> make_audit(BrokerServices& broker) {
  return std::make_unique<Audit>(broker);
}

}  // namespace moldau::broker
