// SyslogSender writes the messages of one connection, or of one UDP port, to the topic. Their key
// is the host, so the messages of a host keep their order. The loop of the connection.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <string_view>

#include "intake/internal/syslog_loop.h"
#include "intake/internal/writer.h"
#include "logformat/syslog.h"

namespace moldau::intake {

// Of one sender, so that one under a quota leaves memory to the others.
inline constexpr std::size_t kSenderQueuedBytesMax = std::size_t{8} << 20;
// A message that the cluster has not taken for so long is lost.
inline constexpr base::Duration kSyslogDeliveryMax = std::chrono::minutes(15);

class SyslogSender {
 public:
  // It closes the connection, if there is one, when the principal may not write.
  SyslogSender(SyslogLoop& home, broker::LocalClient who, rt::Connection* connection);
  SyslogSender(const SyslogSender&) = delete;
  SyslogSender& operator=(const SyslogSender&) = delete;

  // Before messages. Waits until the topic is there, access to it is denied, or the node stops.
  rt::Task<> prepare();
  // False when write_last() has to be awaited.
  [[nodiscard]] bool try_write(const logformat::SyslogFrame& frame, std::string_view source,
                               base::Timestamp now);
  rt::Task<> write_last();
  // After messages: a silent sender should not keep the memory of its longest one.
  void release_last() { reader_.release(); }
  // Waits for the fate of all messages. Awaited before destruction.
  rt::Task<> finish();

 private:
  rt::Task<> adopt_writer();
  void settle(const client::Delivery& delivery);
  void lose(std::size_t count, const client::ClientError& error);

  SyslogLoop* home_;
  broker::LocalClient who_;
  rt::Connection* connection_;
  base::TopicName topic_;
  console::ClientPool::Lease lease_;
  std::shared_ptr<Writer> writer_;
  std::size_t partitions_ = 0;
  base::Instant look_again_;
  client::ClientError unready_ = client::Cluster::stopped();  // why there is no writer
  logformat::SyslogReader reader_;
  // The last message; its tag is its size.
  record::NewRecord record_;
  base::PartitionIndex partition_{0};
  std::size_t bytes_ = 0;
};

}  // namespace moldau::intake
