// The times of a delegation token that is issued before the nodes' clocks agree.
#include <chrono>

#include "controller/internal/controller_fixture.h"

namespace moldau::controller {
namespace {

class TokenTimes : public ControllerTest {
 protected:
  static constexpr base::Timestamp kEarlier{1'000'000'000};
  static constexpr base::Timestamp kLater{2'000'000'000};
  static constexpr std::int64_t kLifeMs = 3'600'000;

  static Settings with_tokens() {
    Settings with = settings();
    with.tokens.lifetime_max = with.tokens.renewal = with.tokens.sweep_interval = seconds(3600);
    with.tokens.secret = decltype(with.tokens.secret)("key");
    return with;
  }
  TokenTimes() : ControllerTest(with_tokens()) {}

  base::Timestamp expiry_after_agreement_on(base::Timestamp time) {
    Context doubting = context();
    doubting.wall_now = kEarlier;
    doubting.may_expire = false;
    doubting.latest_clock_ahead = base::Milliseconds64(kLater - kEarlier);
    SentBy<wire::CreateDelegationTokenRequest> request;
    request.principal = "User:a";
    const auto issued = controller_.decide(doubting, request);
    append(issued.records);
    Context agreed = context();
    agreed.wall_now = time;
    agreed.time_agreed = true;
    append(controller_.tick(agreed).records);
    const auto* token = controller_.image().tokens().find(issued.response.token_id);
    if (token == nullptr) return base::kNoTimestamp;
    EXPECT_EQ(token->max_timestamp, token->expiration_timestamp);
    return token->expiration_timestamp;
  }
};

TEST_F(TokenTimes, DoNotEndEarlyWhenTheControllerWasBehind) {
  EXPECT_EQ(expiry_after_agreement_on(kLater), kLater + kLifeMs);
}

TEST_F(TokenTimes, DoNotEndLateWhenAnotherNodeWasAhead) {
  EXPECT_EQ(expiry_after_agreement_on(kEarlier), kEarlier + kLifeMs);
}

}  // namespace
}  // namespace moldau::controller
