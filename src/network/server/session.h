// A Session serves the requests of one connection in place of its Processor, where serving needs
// state that lasts as long as the connection: the streams to other nodes. It is destroyed when no
// request of the connection runs any more. The loop of the connection.
#pragma once

#include "rt/task.h"
#include "server/request.h"

namespace moldau::broker {

class Session {
 public:
  virtual ~Session() = default;
  // Called after each step of a login.
  virtual void login_advanced(const RequestContext& /*context*/) {}
  // Called in the order of the requests; pipelined ones overlap.
  virtual rt::Task<Answer> serve(Request request) = 0;
};

}  // namespace moldau::broker
