// AuditCollector creates the audit topic and, while this broker leads it, fetches the entries of
// each node and appends them. For a leader of Apache Kafka, the Moldau broker with the lowest id
// does that. A node forgets an entry only when it is committed, so a failure may repeat entries and
// loses none. On brokers; loop 0.
#pragma once

#include <optional>
#include <set>

#include "apis/records/own_produce.h"
#include "audit/audit_trail.h"
#include "client/channel.h"
#include "peers/peer_channel.h"
#include "rt/scope.h"

namespace moldau::broker {

class AuditCollector {
 public:
  // Begins at once.
  AuditCollector(BrokerServices& broker, AuditTrail& trail);

  // Nothing new begins. An append that is under way ends when its partition stops.
  void stop() { scope_.stop(); }
  rt::Task<> join() { co_await scope_.join(); }

 private:
  struct Source {
    base::BrokerId node;
    ListenerKind listener = ListenerKind::kBroker;

    friend auto operator<=>(const Source&, const Source&) = default;
  };

  rt::Task<> run();
  rt::Task<> create_topic();
  // Nothing while this broker is not the one that collects.
  [[nodiscard]] std::optional<LedPartition> target() const;
  // Nothing when the node is not to be asked on that kind of listener.
  [[nodiscard]] std::optional<Peer> address_of(const Source& source) const;
  rt::Task<> collect(Source source);
  rt::Task<std::optional<AuditBatch>> fetch(PeerChannel* channel, Source source,
                                            base::Offset stored);
  rt::Task<bool> append(base::SharedBytes records);

  BrokerServices* broker_;
  AuditTrail* trail_;
  rt::Loop* loop_;
  std::set<Source> sources_;  // each has a task
  base::Instant next_creation_;
  std::optional<base::Instant> missing_since_;  // the topic
  PacedLog log_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::broker
