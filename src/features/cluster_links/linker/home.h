// Home is the own cluster as the links' management on loop 0 needs it: its metadata, the reports of
// its leaders, and its controller.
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

class Home {
 public:
  using Result = wire::ChangeLinksResponse::Result;

  Home(broker::BrokerServices& broker, LinkNode& node);

  [[nodiscard]] broker::BrokerServices& broker() const { return *broker_; }
  [[nodiscard]] rt::Loop& loop() const { return broker_->loop0(); }
  [[nodiscard]] OwnCluster& own_cluster() { return own_; }
  [[nodiscard]] AccessCache& access() { return access_; }
  [[nodiscard]] bool is_compacted(const links::LocalTopic& topic) const;
  [[nodiscard]] links::Situation situation(const metadata::Image& image,
                                           const links::Reports& reports) const;
  [[nodiscard]] config::LinkCaller caller(const links::LinkSpec& link) const;
  rt::Task<std::expected<client::ClusterOptions, std::string>> options_for(links::LinkSpec link);

  // From all brokers that respond.
  rt::Task<links::Reports> gather(wire::ReportLinksRequest request);
  // One result for each change. This broker's metadata has those that were made.
  rt::Task<std::vector<Result>> store(std::vector<links::Change> changes);

 private:
  rt::Task<wire::ReportLinksResponse> report_of(base::BrokerId id,
                                                wire::ReportLinksRequest request);

  broker::BrokerServices* broker_;
  LinkNode* node_;
  OwnCluster own_;
  AccessCache access_;
};

// The change was decided on old metadata, or no controller took it: it is to be planned anew.
[[nodiscard]] bool may_pass(const Home::Result& result);

}  // namespace moldau::linker
