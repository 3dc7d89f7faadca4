// Asking many partitions for one request: each loop gets the questions for its partitions in one
// call and asks several side by side, since a log may have to be opened first. One after the other,
// with a call for each, 10,000 partitions take a third of a second.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "apis/api.h"
#include "apis/api_context.h"
#include "apis/on_partition.h"
#include "rt/call.h"
#include "rt/scope.h"
#include "rt/task.h"

namespace moldau::broker {

template <class Answer, class Terms>
struct PartitionQuestion {
  Located at;
  Terms terms;
  // Where in the response the answer belongs.
  std::size_t topic = 0;
  std::size_t partition = 0;
  Answer answer;
};

// Asks one partition, on its loop. `Context` is ApiContext& or ApiContext*.
template <class Answer, class Terms, class Context>
using AskPartition = rt::Task<Answer> (*)(Context, base::TopicIdPartition, Terms);

namespace internal {

constexpr std::size_t kAskedAtOnceMax = 64;

template <class Answer, class Terms, class Context>
rt::Task<> ask_next(std::vector<PartitionQuestion<Answer, Terms>>& questions, std::size_t& next,
                    AskPartition<Answer, Terms, Context> ask) {
  while (next < questions.size()) {
    auto& question = questions[next++];
    question.answer =
        co_await ask(ShardArgument(*question.at.shard), question.at.id, question.terms);
  }
}

// On the loop of the partitions.
template <class Answer, class Terms, class Context>
rt::Task<std::vector<PartitionQuestion<Answer, Terms>>> ask_here(
    ApiContext& shard, std::vector<PartitionQuestion<Answer, Terms>> questions,
    AskPartition<Answer, Terms, Context> ask) {
  std::size_t next = 0;
  rt::Bill* bill = co_await rt::CurrentBill();
  rt::Scope asking(shard.loop());
  for (std::size_t i = 0; i < std::min(kAskedAtOnceMax, questions.size()); ++i) {
    asking.spawn(ask_next(questions, next, ask).billed_to(bill));
  }
  co_await asking.join();
  co_return std::move(questions);
}

template <class Answer, class Terms, class Context>
rt::Task<> ask_shard(ApiContext& asking, std::vector<PartitionQuestion<Answer, Terms>> questions,
                     AskPartition<Answer, Terms, Context> ask,
                     std::vector<PartitionQuestion<Answer, Terms>>& answered) {
  ApiContext& shard = *questions.front().at.shard;
  auto answers =
      co_await rt::call(asking.loop(), shard.loop(), ask_here(shard, std::move(questions), ask));
  std::ranges::move(answers, std::back_inserter(answered));
}

}  // namespace internal

// The questions with their answers, in any order.
template <class Answer, class Terms, class Context>
rt::Task<std::vector<PartitionQuestion<Answer, Terms>>> ask_partitions(
    ApiContext& asking, std::vector<PartitionQuestion<Answer, Terms>> questions,
    AskPartition<Answer, Terms, Context> ask) {
  using Questions = std::vector<PartitionQuestion<Answer, Terms>>;
  std::vector<Questions> by_shard;
  for (auto& question : questions) {
    auto own = std::ranges::find_if(
        by_shard, [&](const Questions& one) { return one.front().at.shard == question.at.shard; });
    if (own == by_shard.end()) own = by_shard.emplace(by_shard.end());
    own->push_back(std::move(question));
  }
  questions.clear();
  rt::Bill* bill = co_await rt::CurrentBill();
  rt::Scope calls(asking.loop());
  for (Questions& own : by_shard) {
    calls.spawn(internal::ask_shard(asking, std::move(own), ask, questions).billed_to(bill));
  }
  co_await calls.join();
  co_return std::move(questions);
}

}  // namespace moldau::broker
