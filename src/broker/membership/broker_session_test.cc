// BrokerSession against scripted responses of a controller.
#include "membership/broker_session.h"

#include <vector>

#include <gtest/gtest.h>

#include "wire/duration_tag.h"

namespace moldau::broker {
namespace {

using namespace std::chrono_literals;
using Call = BrokerSession::Call;
using End = BrokerSession::End;
using enum LifecycleState;
using wire::ErrorCode;

constexpr base::BrokerEpoch kOwnEpoch{7};
constexpr base::BrokerEpoch kLaterEpoch{9};

struct Beat {
  ErrorCode error = ErrorCode::kNone;
  bool fenced = false;
  bool shut_down = false;
  std::optional<base::Duration> timeout = 3s;
  base::Duration silence = 0s;
  base::Duration takes = 0s;
  bool follows_metadata = true;
};

struct Script {
  explicit Script(LifecycleState state, base::Duration interval = 500ms)
      : session({.id = base::BrokerId(1),
                 .cluster_id = "c",
                 .session_timeout = 9s,
                 .heartbeat_interval = interval},
                now) {
    registration(kOwnEpoch);
    EXPECT_TRUE(session.admit(kOwnEpoch));
    if (state >= kRecovery) beat({.fenced = true});
    if (state >= kRunning) {
      session.set_ready();
      beat({});
    }
    if (state >= kControlledShutdown) session.begin_shutdown();
    EXPECT_EQ(session.state(), state);
  }
  Call send() {
    now = std::max(now, session.send_at());
    return session.send(now);
  }
  void registration(base::BrokerEpoch epoch, ErrorCode error = ErrorCode::kNone) {
    ASSERT_EQ(send(), Call::kRegistration);
    wire::BrokerRegistrationResponse response;
    response.error_code = error;
    response.broker_epoch = epoch;
    session.received(response, now);
  }
  void beat(const Beat& beat) {
    ASSERT_EQ(send(), Call::kHeartbeat);
    wire::BrokerHeartbeatResponse response;
    response.error_code = beat.error;
    response.is_caught_up = true;
    response.is_fenced = beat.fenced;
    response.should_shut_down = beat.shut_down;
    response.unknown_tags.push_back(wire::duration_tag(wire::kQuorumSilenceTag, beat.silence));
    if (beat.timeout)
      response.unknown_tags.push_back(wire::duration_tag(wire::kSessionTimeoutTag, *beat.timeout));
    now = now + beat.takes;
    session.received(response, beat.follows_metadata, now);
  }
  [[nodiscard]] base::Duration lease_left() const {
    return std::max(session.lease_end(), now) - now;
  }

  base::Instant now{1h};
  BrokerSession session;
};

TEST(BrokerSession, TheLeaseFollowsTheResponses) {
  struct Row {
    const char* name;
    std::vector<Beat> beats;
    base::Duration left;
  };
  const std::vector<Row> rows{
      {"the controller's timeout", {{}}, 3s},
      {"a controller that sends none", {{.timeout = std::nullopt}}, 9s},
      {"a timeout of zero", {{.timeout = 0s}}, 9s},
      {"a new controller with a shorter one", {{.timeout = 20s}, {.timeout = 1s}}, 1s},
      {"it counts from the send", {{.takes = 1s}}, 2s},
      {"a controller that is cut off", {{.silence = 2s}}, 2500ms},
      {"no metadata", {{.follows_metadata = false}}, 2500ms},
      {"not the controller", {{.error = ErrorCode::kNotController}}, 2500ms},
      {"a stale epoch", {{.error = ErrorCode::kStaleBrokerEpoch}}, 0s},
      {"fenced", {{.fenced = true}}, 0s},
      {"just unfenced", {{.fenced = true}, {}}, 0s},
      {"unfenced a heartbeat ago", {{.fenced = true}, {}, {}}, 3s},
      {"after a break", {{.takes = 2600ms}}, 0s},
  };
  for (const Row& row : rows) {
    Script script(kRunning);
    for (const Beat& beat : row.beats) script.beat(beat);
    EXPECT_EQ(script.lease_left(), row.left) << row.name;
  }
}

TEST(BrokerSession, HeartbeatsKeepWithinTheControllersTimeout) {
  struct Row {
    base::Duration interval;
    Beat beat;
    base::Duration pause;
  };
  const std::vector<Row> rows{
      {500ms, {}, 500ms},
      {4s, {}, 750ms},
      {4s, {.timeout = 60s}, 4s},
      {2s, {.timeout = std::nullopt}, 2s},
      {500ms, {.takes = 300ms}, 200ms},
      {500ms, {.error = ErrorCode::kNotController}, 100ms},
      {500ms, {.error = ErrorCode::kRequestTimedOut, .takes = 1s}, 0s},
  };
  for (const Row& row : rows) {
    Script script(kRunning, row.interval);
    script.beat(row.beat);
    EXPECT_EQ(script.session.send_at() - script.now, row.pause) << &row - rows.data();
  }
}

TEST(BrokerSession, MetadataWithoutItsRegistrationEndsABrokerThatHasStarted) {
  struct Row {
    LifecycleState state;
    std::optional<base::BrokerEpoch> registered;
    std::optional<End> end;
  };
  const std::vector<Row> rows{
      {kStarting, kLaterEpoch, std::nullopt},
      {kStarting, std::nullopt, std::nullopt},
      {kRecovery, kLaterEpoch, End::kReplaced},
      {kRunning, kOwnEpoch, std::nullopt},
      {kRunning, kLaterEpoch, End::kReplaced},
      {kRunning, std::nullopt, End::kUnregistered},
      {kControlledShutdown, kLaterEpoch, End::kReplaced},
  };
  for (const Row& row : rows) {
    SCOPED_TRACE(&row - rows.data());
    Script script(row.state);
    EXPECT_EQ(script.session.admit(row.registered), !row.end);
    EXPECT_EQ(script.session.ended(), row.end);
    if (!row.end) continue;
    EXPECT_FALSE(script.session.admit(kOwnEpoch));
    EXPECT_EQ(script.session.send_at(), base::kNever);
    EXPECT_EQ(script.lease_left(), 0s);
  }
}

TEST(BrokerSession, OnlyAStartingBrokerRegistersAgain) {
  Script starting(kStarting);
  EXPECT_TRUE(starting.session.admit(kLaterEpoch));
  starting.beat({});
  EXPECT_EQ(starting.session.state(), kStarting);
  starting.beat({.error = ErrorCode::kStaleBrokerEpoch});
  starting.registration(base::kNoBrokerEpoch, ErrorCode::kDuplicateBrokerRegistration);
  starting.registration(base::kNoBrokerEpoch, ErrorCode::kInconsistentClusterId);
  EXPECT_EQ(starting.session.ended(), End::kWrongCluster);

  Script running(kRunning);
  running.beat({.error = ErrorCode::kStaleBrokerEpoch});
  running.beat({.takes = 5s});
  running.session.amend();
  running.beat({.error = ErrorCode::kStaleBrokerEpoch});
  EXPECT_EQ(running.session.ended(), std::nullopt);
  running.beat({.error = ErrorCode::kStaleBrokerEpoch, .takes = 3s});
  EXPECT_EQ(running.session.ended(), End::kRejected);
}

TEST(BrokerSession, AnAmendmentTakesTurnsWithHeartbeatsAndKeepsTheEpoch) {
  Script script(kRunning);
  script.session.amend();
  script.registration(base::kNoBrokerEpoch, ErrorCode::kNotController);
  script.beat({});
  script.registration(kOwnEpoch);
  script.beat({});
  script.beat({});
  script.session.amend();
  script.registration(kLaterEpoch);
  EXPECT_EQ(script.session.ended(), End::kRejected);
  EXPECT_EQ(script.session.epoch(), kOwnEpoch);
}

TEST(BrokerSession, AStoppingBrokerHasNoLeaseAndNeverAsksToBeUnfenced) {
  Script script(kControlledShutdown);
  script.beat({});
  script.beat({});
  EXPECT_EQ(script.lease_left(), 0s);
  script.beat({.fenced = true, .shut_down = true});
  EXPECT_EQ(script.session.state(), kShuttingDown);
  EXPECT_TRUE(script.session.heartbeat().want_shut_down);
}

}  // namespace
}  // namespace moldau::broker
