// LocalCluster gives the code that manages cluster links access to the cluster it runs in: to its
// metadata, to status reports from its partition leaders, and to its controller. It is used on
// event loop 0.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "apis/broker_services.h"
#include "linker/access_cache.h"
#include "linker/source.h"
#include "links/plan.h"
#include "wire/change_links_response.h"
#include "wire/report_links_request.h"

namespace moldau::linker {

class LinkNode;

class LocalCluster {
 public:
  using Result = wire::ChangeLinksResponse::Result;

  LocalCluster(broker::BrokerServices& broker, LinkNode& node);

  [[nodiscard]] broker::BrokerServices& broker() const { return *broker_; }
  [[nodiscard]] rt::Loop& loop() const { return broker_->loop0(); }
  // Returns the holder of a Kafka client that is connected to this cluster.
  [[nodiscard]] LocalClient& client() { return own_; }
  [[nodiscard]] AccessCache& access() { return access_; }
  [[nodiscard]] bool is_compacted(const links::LocalTopic& topic) const;
  // Bundles the metadata, the leaders' reports and the current time as input for the planning
  // functions.
  [[nodiscard]] links::Situation situation(const metadata::Image& image,
                                           const links::Reports& reports) const;
  // Returns the link name and region with which `link` identifies itself to its source.
  [[nodiscard]] config::LinkCaller caller(const links::LinkSpec& link) const;
  rt::Task<std::expected<client::ClusterOptions, std::string>> options_for(links::LinkSpec link);

  // Sends `request` to all unfenced brokers, and combines the reports of those that respond.
  rt::Task<links::Reports> gather(wire::ReportLinksRequest request);
  // Asks the controller to store `changes`, and returns one result for each. On return, this
  // broker's metadata image includes the changes that succeeded.
  rt::Task<std::vector<Result>> store(std::vector<links::Change> changes);

 private:
  rt::Task<wire::ReportLinksResponse> report_of(base::BrokerId id,
                                                wire::ReportLinksRequest request);

  broker::BrokerServices* broker_;
  LinkNode* node_;
  LocalClient own_;
  AccessCache access_;
};

// Returns whether a change failed only because it was planned on outdated metadata, or because no
// controller accepted it in time. The caller should then plan it again.
[[nodiscard]] bool is_transient(const LocalCluster::Result& result);

}  // namespace moldau::linker
