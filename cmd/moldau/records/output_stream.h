// Standard output in large pieces, written off the loop: while a pipe is full or a disk is slow the
// next piece is made, and whatever else lives on the loop goes on. One loop. finish() is awaited
// before destruction.
#pragma once

#include <string>

#include "rt/loop.h"
#include "rt/scope.h"
#include "rt/sync.h"
#include "rt/task.h"

namespace moldau::cmd {

class OutputStream {
 public:
  explicit OutputStream(rt::Loop& loop) : loop_(&loop), written_(loop), scope_(loop) {}

  // What comes next; may be added to at any time.
  [[nodiscard]] std::string& text() { return text_; }
  // Begins to write it, once what was there before is written.
  rt::Task<> flush();
  // Writes it all, and waits for it.
  rt::Task<> finish();

  // Finds out without writing whether the reader of a pipe has gone.
  void check_reader();
  // Nobody reads any more, or the disk is full: what is not written yet is dropped.
  [[nodiscard]] bool closed() const { return error_ != 0; }
  // Why, as a sentence; empty when the reader has just gone, which is his right.
  [[nodiscard]] std::string failure() const;

 private:
  rt::Task<> write();

  rt::Loop* loop_;
  std::string text_;
  std::string writing_;
  bool busy_ = false;
  int error_ = 0;
  rt::Signal written_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::cmd
