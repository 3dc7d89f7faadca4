// SyslogLoop reads the syslog senders of one loop. Syslog has no responses, so the only way to make
// a sender wait is not to read: that is what happens while the cluster cannot take more.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "http/client_pool.h"
#include "intake/syslog_server.h"
#include "rt/scope.h"
#include "rt/sync.h"
#include "server/paced_log.h"

namespace moldau::intake {

inline constexpr base::Duration kSyslogHandshakeMax = std::chrono::seconds(10);
// At a stop: how long senders are still read, and then how long their messages may take.
inline constexpr base::Duration kSyslogLastReads = std::chrono::milliseconds(250);
inline constexpr base::Duration kSyslogLastWrites = std::chrono::seconds(5);

class SyslogSender;

class SyslogLoop {
 public:
  // All loops count their unfinished messages in `unfinished_bytes`.
  SyslogLoop(rt::Loop& loop, const SyslogOptions& options,
             std::shared_ptr<std::atomic<std::size_t>> unfinished_bytes);

  // Yields the address that is bound.
  [[nodiscard]] rt::Task<rt::IoResult<rt::Endpoint>> open(
      config::SyslogListener::Transport transport, rt::Endpoint endpoint);
  rt::Task<> stop();

 private:
  friend class SyslogSender;

  rt::Task<> accept_all(rt::Listener* listener, bool tls);
  // Null when the sender is refused. Its certificate names `who`.
  rt::Task<rt::ConnectionPtr> shake_hands(rt::ConnectionPtr connection, broker::LocalClient* who);
  rt::Task<> serve(rt::ConnectionPtr connection, bool tls);
  rt::Task<> read_stream(rt::Connection* connection, SyslogSender* sender);
  rt::Task<> read_datagrams(std::unique_ptr<rt::DatagramSocket> socket, rt::Endpoint own);
  // False when there is no memory for that beginning of a message.
  [[nodiscard]] bool keep_unfinished(std::string& begun, std::string_view bytes);
  rt::Task<> wait_for_room();
  rt::Task<> wait_until_done(base::Duration patience);

  rt::Loop* loop_;
  const SyslogOptions* options_;
  console::ClientPool clients_;
  std::vector<std::unique_ptr<rt::Listener>> listeners_;
  std::set<rt::Connection*> connections_;
  std::size_t queued_bytes_ = 0;  // of messages that are not durable yet
  std::shared_ptr<std::atomic<std::size_t>> unfinished_bytes_;
  rt::Signal written_;
  broker::PacedLog log_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::intake
