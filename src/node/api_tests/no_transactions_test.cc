// A client that wants transactions, over a connection to a whole simulated node.
#include <memory>
#include <string>
#include <utility>

#include "apis/handlers.h"
#include "node/node_test.h"

namespace moldau::broker {
namespace {

class NoTransactions : public ServingNodeTest {
 protected:
  template <class Response, class Request>
  Response ask_as_client(Request request) {
    auto client = connect(9092);
    auto answer = run(client->call<Response>(std::move(request)));
    EXPECT_TRUE(answer.has_value()) << answer.error().message;
    sim::run_task(world_, loop(), client->close_and_join());
    return answer ? std::move(*answer) : Response{};
  }
};

// The first that such a client asks for: it goes no further.
TEST_F(NoTransactions, TheLogTellsWhoAskedForACoordinator) {
  wire::FindCoordinatorRequest request;
  request.key_type = 1;
  request.coordinator_keys = {"payments"};
  const auto found = ask_as_client<wire::FindCoordinatorResponse>(std::move(request));
  ASSERT_EQ(found.coordinators.size(), 1U);
  EXPECT_EQ(found.coordinators[0].error_code, wire::ErrorCode::kInvalidRequest);
  EXPECT_NE(log_.find("asks for the transactional id payments"), std::string::npos) << log_;
}

TEST_F(NoTransactions, TheLogTellsWhoAskedForAProducerId) {
  wire::InitProducerIdRequest request;
  request.transactional_id = base::TransactionalId("payments");
  const auto made = ask_as_client<wire::InitProducerIdResponse>(std::move(request));
  EXPECT_EQ(made.error_code, wire::ErrorCode::kInvalidRequest);
  EXPECT_NE(log_.find("asks for the transactional id payments"), std::string::npos) << log_;
}

// A share coordinator is for brokers.
TEST_F(NoTransactions, OtherCoordinatorsAreNotTransactions) {
  wire::FindCoordinatorRequest request;
  request.key_type = 2;
  request.coordinator_keys = {"payments"};
  const auto found = ask_as_client<wire::FindCoordinatorResponse>(std::move(request));
  ASSERT_EQ(found.coordinators.size(), 1U);
  EXPECT_EQ(found.coordinators[0].error_code, wire::ErrorCode::kInvalidRequest);
  EXPECT_EQ(log_.find("transactional id"), std::string::npos) << log_;
}

}  // namespace
}  // namespace moldau::broker
