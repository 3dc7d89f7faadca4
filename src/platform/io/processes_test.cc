// Pieces of work in other processes: their words come in order, and a death takes one piece only.
#include "io/processes.h"

#include <csignal>
#include <cstdlib>
#include <vector>

#include <gtest/gtest.h>

namespace moldau::io {
namespace {

struct Told {
  std::vector<std::string> lines;
  std::vector<std::string> deaths;
};

Told run_pieces(std::size_t count, std::size_t jobs,
                std::function<void(std::size_t piece, const Say& say)> work) {
  Told told;
  const auto took = run_in_processes(
      {.count = count,
       .jobs = jobs,
       .work = std::move(work),
       .heard =
           [&](std::size_t piece, std::string_view message) {
             told.lines.push_back(std::to_string(piece) + " " + std::string(message));
           },
       .died =
           [&](std::size_t piece, const std::string& how) {
             told.deaths.push_back(std::to_string(piece) + " " + how);
           }});
  EXPECT_TRUE(took.has_value());
  return told;
}

TEST(Processes, WordsComeInTheOrderOfThePieces) {
  std::vector<std::string> expected;
  for (int piece = 0; piece < 7; ++piece) {
    expected.push_back(std::to_string(piece) + " begins");
    expected.push_back(std::to_string(piece) + " " + std::string(100'000, 'x'));
  }
  for (const std::size_t jobs : {0U, 1U, 3U, 20U}) {
    const Told told = run_pieces(7, jobs, [](std::size_t, const Say& say) {
      say("begins");
      say(std::string(100'000, 'x'));
    });
    EXPECT_EQ(told.lines, expected) << jobs << " jobs";
    EXPECT_TRUE(told.deaths.empty());
  }
  EXPECT_TRUE(run_pieces(0, 2, {}).lines.empty());
}

TEST(Processes, ADeathTakesItsPieceOnly) {
  const Told told = run_pieces(6, 2, [](std::size_t piece, const Say& say) {
    say("begins");
    if (piece == 1) std::raise(SIGKILL);
    if (piece == 5) std::_Exit(3);
    say("ends");
  });
  const std::vector<std::string> expected{"0 begins", "0 ends", "1 begins", "2 begins", "2 ends",
                                          "3 begins", "3 ends", "4 begins", "4 ends",   "5 begins"};
  EXPECT_EQ(told.lines, expected);
  EXPECT_EQ(told.deaths, (std::vector<std::string>{"1 signal 9 (Killed)", "5 exit code 3"}));
}

TEST(Processes, APieceThatSpinsDies) {
  std::vector<std::string> told;
  const auto took = run_in_processes(
      {.count = 2,
       .cpu_time_max = std::chrono::milliseconds(200),
       .work =
           [](std::size_t piece, const Say& say) {
             const volatile bool spins = piece == 0;
             while (spins) {
             }
             say("ends");
           },
       .heard = [&](std::size_t, std::string_view message) { told.emplace_back(message); },
       .died = [&](std::size_t, const std::string& how) { told.push_back(how); }});
  EXPECT_TRUE(took.has_value());
  EXPECT_EQ(told, (std::vector<std::string>{"it has used up its processor time", "ends"}));
}

}  // namespace
}  // namespace moldau::io
