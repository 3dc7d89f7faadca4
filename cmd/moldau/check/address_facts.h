// What `check` learns by dialling as a client would: the bootstrap addresses several times, since a
// load balancer may be behind one, and then each address that the brokers advertise.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "client/cluster.h"
#include "survey/finding.h"

namespace moldau::cmd {

struct AddressFacts {
  // How an address behaves that takes connections and responds on none, or not on all.
  enum class Hangup : std::uint8_t {
    kUnknown,
    kAtOnce,             // before the client has sent anything
    kUnlessProxyHeader,  // it stays open when the client itself sends a PROXY header
  };

  std::string address;
  bool bootstrap = false;
  std::vector<base::BrokerId> advertisers;
  std::set<std::string> clusters;  // that have responded there
  std::string failure;             // of a connection without a response
  Hangup hangup = Hangup::kUnknown;
  // A broker there does not stand in for one of the advertisers.
  bool wrong_broker = false;
};

[[nodiscard]] rt::Task<std::vector<AddressFacts>> address_facts(rt::Loop* loop,
                                                                client::ClusterOptions options);

struct AddressVerdict {
  survey::Findings findings;
  bool usable = true;  // it is worth asking the cluster for more
};
[[nodiscard]] AddressVerdict check_addresses(const std::vector<AddressFacts>& addresses);

}  // namespace moldau::cmd
