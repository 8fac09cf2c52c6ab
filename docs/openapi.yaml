openapi: 3.0.3
info:
  title: edgeraft
  version: "1"
  license: {name: Apache-2.0}
  description: |
    The calls for programs, on the Unix socket /run/edgeraft/edgeraft.sock. Every device accepts every call.
    reference/routes.md has the rules that span several calls, and the administrators' calls. `go doc ./app/object` has the protocol of objects.

    Answers may gain fields, so ignore those that you do not know. Unknown query parameters are refused.
    Bytes in JSON are `value` if they are UTF-8, and otherwise `value_base64`.
    The schema of an application/x-ndjson stream describes one line.
servers:
  - url: http://edgeraft
    description: As in `curl --unix-socket /run/edgeraft/edgeraft.sock http://edgeraft/readyz`.

paths:
  /v1/kv:
    get:
      operationId: listKeys
      summary: List keys with their values
      parameters:
        - $ref: "#/components/parameters/prefix"
        - name: after
          in: query
          description: The `next` of the page before.
          schema: {type: string}
        - $ref: "#/components/parameters/limit"
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: One page. Each page is of another moment.
          headers:
            Edgeraft-Applied: {$ref: "#/components/headers/Applied"}
            Edgeraft-Leader-Contact-Ms: {$ref: "#/components/headers/LeaderContactMs"}
            Edgeraft-No-Leader: {$ref: "#/components/headers/NoLeader"}
          content: {application/json: {schema: {$ref: "#/components/schemas/List"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/kv/{key}:
    parameters: [{$ref: "#/components/parameters/key"}]
    get:
      operationId: getKey
      summary: Read a key
      parameters:
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The value.
          headers:
            Edgeraft-Index: {$ref: "#/components/headers/Index"}
            Edgeraft-Ephemeral: {description: The key ends with a lock., schema: {type: boolean}}
            Edgeraft-Expires-In-Ms: {$ref: "#/components/headers/ExpiresInMs"}
            Edgeraft-Applied: {$ref: "#/components/headers/Applied"}
            Edgeraft-Leader-Contact-Ms: {$ref: "#/components/headers/LeaderContactMs"}
            Edgeraft-No-Leader: {$ref: "#/components/headers/NoLeader"}
          content: {application/octet-stream: {schema: {type: string, format: binary}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      operationId: putKey
      summary: Set a key
      parameters:
        - name: ttl
          in: query
          description: The key expires after this time.
          schema: {$ref: "#/components/schemas/Duration"}
        - $ref: "#/components/parameters/ifIndex"
        - $ref: "#/components/parameters/lock"
        - $ref: "#/components/parameters/token"
        - $ref: "#/components/parameters/ephemeral"
        - name: as_of
          in: query
          description: The index at which the caller knew the body. A value that was put later wins. Only with `ephemeral`.
          schema: {type: integer, format: int64}
        - name: began
          in: query
          description: This device's applied index when the caller began. A value that was put through this agent since then wins, too. Only with `as_of`.
          schema: {type: integer, format: int64}
        - $ref: "#/components/parameters/idempotencyKey"
        - $ref: "#/components/parameters/keySince"
        - $ref: "#/components/parameters/timeout"
      requestBody: {$ref: "#/components/requestBodies/Bytes"}
      responses:
        "200":
          description: The key is set.
          headers:
            Edgeraft-Index: {$ref: "#/components/headers/Index"}
            Edgeraft-Repeated: {$ref: "#/components/headers/Repeated"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Applied"}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteKey
      summary: Remove a key
      parameters:
        - $ref: "#/components/parameters/ifIndex"
        - $ref: "#/components/parameters/lock"
        - $ref: "#/components/parameters/token"
        - $ref: "#/components/parameters/idempotencyKey"
        - $ref: "#/components/parameters/keySince"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The key is removed.
          headers:
            Edgeraft-Index: {$ref: "#/components/headers/Index"}
            Edgeraft-Repeated: {$ref: "#/components/headers/Repeated"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Applied"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/txn:
    post:
      operationId: transact
      summary: Compare, and apply one of two lists of operations atomically
      parameters:
        - $ref: "#/components/parameters/lock"
        - $ref: "#/components/parameters/token"
        - $ref: "#/components/parameters/ephemeral"
        - $ref: "#/components/parameters/idempotencyKey"
        - $ref: "#/components/parameters/keySince"
        - $ref: "#/components/parameters/timeout"
      requestBody: {$ref: "#/components/requestBodies/Txn"}
      responses:
        "200":
          description: One list is applied.
          headers:
            Edgeraft-Index: {$ref: "#/components/headers/Index"}
            Edgeraft-Repeated: {$ref: "#/components/headers/Repeated"}
          content: {application/json: {schema: {$ref: "#/components/schemas/TxnResult"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/propose:
    post:
      operationId: propose
      summary: Commit a command
      description: While a subscription is full, the answer is `queue_full`, and nobody gets the command.
      parameters:
        - $ref: "#/components/parameters/idempotencyKey"
        - $ref: "#/components/parameters/keySince"
        - $ref: "#/components/parameters/timeout"
      requestBody: {$ref: "#/components/requestBodies/Bytes"}
      responses:
        "200":
          description: The command is applied.
          headers:
            Edgeraft-Index: {$ref: "#/components/headers/Index"}
            Edgeraft-Repeated: {$ref: "#/components/headers/Repeated"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Applied"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/propose/batch:
    post:
      operationId: proposeBatch
      summary: Commit many commands at once
      description: >-
        All commands are committed in order under one index, or none. An agent with an App or with `bridge.propose` answers `too_large` to
        more than one.
      parameters:
        - $ref: "#/components/parameters/idempotencyKey"
        - $ref: "#/components/parameters/keySince"
        - $ref: "#/components/parameters/timeout"
      requestBody: {$ref: "#/components/requestBodies/Batch"}
      responses:
        "200":
          description: The commands are applied.
          headers:
            Edgeraft-Index: {$ref: "#/components/headers/Index"}
            Edgeraft-Repeated: {$ref: "#/components/headers/Repeated"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Applied"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/watch:
    get:
      operationId: watch
      summary: Stream changes and commands
      description: >-
        To resume, give the last `position` that a line had as `from`. After `compacted` or `unknown_position`, begin anew with `current`.
      parameters:
        - $ref: "#/components/parameters/prefix"
        - name: from
          in: query
          description: A position after which to go on, the first index, or `oldest`. Without it, only new changes come.
          schema: {type: string}
        - name: cluster
          in: query
          description: The ID of the cluster to which an index in `from` belongs.
          schema: {type: string}
        - name: current
          in: query
          description: Begin with the present keys. Not with `from`.
          schema: {type: boolean}
        - name: progress
          in: query
          description: Add lines of the kinds current, progress and no_leader.
          schema: {type: boolean}
        - name: commands
          in: query
          description: Only commands. Not with `prefix` or `current`.
          schema: {type: boolean}
        - $ref: "#/components/parameters/lastEventID"
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: An endless stream. An error is its last line.
          headers:
            Edgeraft-Cluster: {$ref: "#/components/headers/Cluster"}
            Edgeraft-Applied: {$ref: "#/components/headers/Applied"}
            Edgeraft-Leader-Contact-Ms: {$ref: "#/components/headers/LeaderContactMs"}
            Edgeraft-No-Leader: {$ref: "#/components/headers/NoLeader"}
          content:
            application/x-ndjson:
              schema: {oneOf: [{$ref: "#/components/schemas/Event"}, {$ref: "#/components/schemas/Error"}]}
            text/event-stream:
              schema: {type: string, description: The same lines as server-sent events.}
        default: {$ref: "#/components/responses/Error"}

  /v1/locks:
    get:
      operationId: listLocks
      summary: List the locks
      parameters:
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The locks, without sessions.
          headers:
            Edgeraft-Applied: {$ref: "#/components/headers/Applied"}
            Edgeraft-Leader-Contact-Ms: {$ref: "#/components/headers/LeaderContactMs"}
            Edgeraft-No-Leader: {$ref: "#/components/headers/NoLeader"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Locks"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/locks/{name}/acquire:
    parameters: [{$ref: "#/components/parameters/lockOrSession"}]
    post:
      operationId: acquireLock
      summary: Acquire a lock, or begin a session
      description: Only a renewal makes you the holder. Renew at once, and then at least every quarter of the TTL.
      parameters:
        - name: ttl
          in: query
          description: After this time without a renewal, the lock is freed. 10s by default.
          schema: {$ref: "#/components/schemas/Duration"}
        - name: wait
          in: query
          description: How long to wait before `lock_held`, at most half of the TTL.
          schema: {$ref: "#/components/schemas/Duration"}
        - name: priority
          in: query
          description: The place among those who wait. `claim` asks the holder to hand over.
          schema: {type: string, enum: [claim, high, low, last, failed]}
        - name: lease
          in: query
          description: Asks for a short lease, of at least 1s.
          schema: {$ref: "#/components/schemas/Duration"}
        - name: every
          in: query
          description: Answer `ran_lately` as /once does.
          schema: {$ref: "#/components/schemas/Duration"}
        - name: address
          in: query
          description: The virtual IP that goes with the lock.
          schema: {type: string}
        - name: data
          in: query
          description: For supervisors, the ID of the data that this device has.
          schema: {type: string}
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The lock with its fencing token.
          content: {application/json: {schema: {$ref: "#/components/schemas/Lock"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/locks/{name}/renew:
    parameters: [{$ref: "#/components/parameters/lockOrSession"}]
    post:
      operationId: renewLock
      summary: Renew a lock or session
      description: "`lock_lost` is final. Stop renewing a lock whose time has run out. A session may be renewed however late."
      parameters:
        - $ref: "#/components/parameters/heldToken"
        - $ref: "#/components/parameters/leaving"
        - name: late
          in: query
          description: The caller has frozen its program, so the answer may come late.
          schema: {type: boolean}
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: You hold it for 80 % of the TTL, counted from just before you asked.
          content: {application/json: {schema: {$ref: "#/components/schemas/Lock"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/locks/{name}/release:
    parameters: [{$ref: "#/components/parameters/lockOrSession"}]
    post:
      operationId: releaseLock
      summary: Release a lock, or end a session
      parameters:
        - $ref: "#/components/parameters/heldToken"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: This token does not hold it now, even if it never did. Another program may.
          content: {application/json: {schema: {$ref: "#/components/schemas/Lock"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/locks/{name}/once:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      operationId: startOnce
      summary: Ask whether a periodic job should start
      parameters:
        - name: every
          in: query
          required: true
          description: The interval of the job. Within it, further calls get `ran_lately`.
          schema: {$ref: "#/components/schemas/Duration"}
        - $ref: "#/components/parameters/idempotencyKey"
        - $ref: "#/components/parameters/keySince"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: Start the job. Only `name` has a meaning.
          headers:
            Edgeraft-Repeated: {$ref: "#/components/headers/Repeated"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Lock"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/queues:
    get:
      operationId: listQueues
      summary: Count the jobs of each queue
      parameters:
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The queues that have jobs.
          headers:
            Edgeraft-Applied: {$ref: "#/components/headers/Applied"}
            Edgeraft-Leader-Contact-Ms: {$ref: "#/components/headers/LeaderContactMs"}
            Edgeraft-No-Leader: {$ref: "#/components/headers/NoLeader"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Queues"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/queues/{name}:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      operationId: listJobs
      summary: List jobs without taking them
      parameters:
        - name: state
          in: query
          description: Only the jobs in this state.
          schema: {$ref: "#/components/schemas/JobState"}
        - name: after
          in: query
          description: The `next` of the page before.
          schema: {type: integer, format: int64}
        - $ref: "#/components/parameters/limit"
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: One page, oldest first.
          headers:
            Edgeraft-Applied: {$ref: "#/components/headers/Applied"}
            Edgeraft-Leader-Contact-Ms: {$ref: "#/components/headers/LeaderContactMs"}
            Edgeraft-No-Leader: {$ref: "#/components/headers/NoLeader"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Jobs"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/queues/{name}/put:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      operationId: putJob
      summary: Add a job
      parameters:
        - $ref: "#/components/parameters/jobAttempts"
        - $ref: "#/components/parameters/jobOutbox"
        - $ref: "#/components/parameters/jobAfter"
        - $ref: "#/components/parameters/jobWithin"
        - $ref: "#/components/parameters/jobUptime"
        - $ref: "#/components/parameters/jobOrdered"
        - $ref: "#/components/parameters/idempotencyKey"
        - $ref: "#/components/parameters/keySince"
        - $ref: "#/components/parameters/timeout"
      requestBody: {$ref: "#/components/requestBodies/Bytes"}
      responses:
        "200":
          description: The job is stored.
          headers:
            Edgeraft-Index: {$ref: "#/components/headers/Index"}
            Edgeraft-Repeated: {$ref: "#/components/headers/Repeated"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Queued"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/queues/{name}/put/batch:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      operationId: putJobs
      summary: Add many jobs at once
      description: All jobs are stored in order, or none. The options hold for each.
      parameters:
        - $ref: "#/components/parameters/jobAttempts"
        - $ref: "#/components/parameters/jobOutbox"
        - $ref: "#/components/parameters/jobAfter"
        - $ref: "#/components/parameters/jobWithin"
        - $ref: "#/components/parameters/jobUptime"
        - $ref: "#/components/parameters/jobOrdered"
        - $ref: "#/components/parameters/idempotencyKey"
        - $ref: "#/components/parameters/keySince"
        - $ref: "#/components/parameters/timeout"
      requestBody: {$ref: "#/components/requestBodies/Batch"}
      responses:
        "200":
          description: The jobs are stored. The first has the `id`, and the others have the next ones.
          headers:
            Edgeraft-Index: {$ref: "#/components/headers/Index"}
            Edgeraft-Repeated: {$ref: "#/components/headers/Repeated"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Queued"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/queues/{name}/outbox:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      operationId: listOutboxJobs
      summary: List the jobs that only this device has
      parameters:
        - name: after
          in: query
          description: The `next` of the page before.
          schema: {type: integer, format: int64}
      responses:
        "200":
          description: One page, oldest first. Each job has the state `outbox` and the ID 0.
          content: {application/json: {schema: {$ref: "#/components/schemas/Jobs"}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: dropOutboxJobs
      summary: Remove the jobs that only this device has
      responses:
        "200":
          description: The jobs are removed.
          content: {application/json: {schema: {$ref: "#/components/schemas/JobCount"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/queues/{name}/take:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      operationId: takeJob
      summary: Take the oldest job
      description: >-
        A lock gets the same job until that is finished, so repeat the call after any break. When the lock ends, its job returns, which counts
        as a failure if the job had begun. If you abandon this call, release the lock.
      parameters:
        - name: lock
          in: query
          required: true
          description: A session or lock that you hold.
          schema: {type: string}
        - $ref: "#/components/parameters/heldToken"
        - name: wait
          in: query
          description: How long to wait for a job, on top of `timeout`. 0s by default, and at most 60s.
          schema: {$ref: "#/components/schemas/Duration"}
        - name: batch
          in: query
          description: >-
            Take up to so many jobs. The further calls name the first, and count for all. If a batch is not done, that counts against no job,
            and each of its jobs then comes alone.
          schema: {type: integer, minimum: 1, maximum: 1000}
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The `job`, or no field if none came. With `batch`, the `jobs`, which may be none.
          content: {application/json: {schema: {$ref: "#/components/schemas/Taken"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/queues/{name}/begin:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      operationId: beginJob
      summary: Ask whether the work may still begin
      description: Call it just before the work. After `job_lost` the job is gone or too late, so take the next one. Safe to repeat.
      parameters:
        - $ref: "#/components/parameters/jobID"
        - $ref: "#/components/parameters/receipt"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: Begin now.
          content: {application/json: {schema: {$ref: "#/components/schemas/Empty"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/queues/{name}/watch:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      operationId: watchJob
      summary: Wait until the job is gone
      description: Keep this call open during the work, and stop after `job_lost`. Each call also shows that the worker is alive.
      parameters:
        - $ref: "#/components/parameters/jobID"
        - $ref: "#/components/parameters/receipt"
        - $ref: "#/components/parameters/leaving"
        - name: wait
          in: query
          description: How long to wait. 0s by default, and at most 60s.
          schema: {$ref: "#/components/schemas/Duration"}
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The job is still there. Call again at once, because another worker may be waiting for that.
          content: {application/json: {schema: {$ref: "#/components/schemas/Empty"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/queues/{name}/done:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      operationId: finishJob
      summary: Remove a job that is done
      description: Safe to repeat. It succeeds after the lock was lost, unless another worker has taken the job (`job_lost`).
      parameters:
        - $ref: "#/components/parameters/jobID"
        - $ref: "#/components/parameters/receipt"
        - name: last
          in: query
          description: The field `last` of a batch's first job. A report that names only a part of a running batch gets `bad_request`.
          schema: {type: integer, format: int64}
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The job is gone.
          content: {application/json: {schema: {$ref: "#/components/schemas/Empty"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/queues/{name}/fail:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      operationId: failJob
      summary: Report a failed attempt
      description: Safe to repeat. The first 200 bytes of the reason are kept.
      parameters:
        - $ref: "#/components/parameters/jobID"
        - $ref: "#/components/parameters/receipt"
        - $ref: "#/components/parameters/timeout"
      requestBody: {$ref: "#/components/requestBodies/Reason"}
      responses:
        "200":
          description: The job pauses for 1, 2, 4 and more seconds, or is set aside after its last attempt.
          content: {application/json: {schema: {$ref: "#/components/schemas/Empty"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/queues/{name}/return:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      operationId: returnJob
      summary: Give a job back without counting a failure, up to ten times
      description: Safe to repeat.
      parameters:
        - name: started
          in: query
          description: Give false if the job has not run. Such a return never counts.
          schema: {type: boolean}
        - $ref: "#/components/parameters/jobID"
        - $ref: "#/components/parameters/receipt"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The job waits again.
          content: {application/json: {schema: {$ref: "#/components/schemas/Empty"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/queues/{name}/subscribe:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      operationId: subscribe
      summary: Make each later command also a job of this queue
      description: Subscribing twice is harmless. Only the main socket has this call.
      parameters:
        - $ref: "#/components/parameters/idempotencyKey"
        - $ref: "#/components/parameters/keySince"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The queue is subscribed.
          headers:
            Edgeraft-Index: {$ref: "#/components/headers/Index"}
            Edgeraft-Repeated: {$ref: "#/components/headers/Repeated"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Subscription"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/queues/{name}/unsubscribe:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      operationId: unsubscribe
      summary: End a subscription
      description: The commands that the queue has stay until they are done or dropped. Only the main socket has this call.
      parameters:
        - $ref: "#/components/parameters/idempotencyKey"
        - $ref: "#/components/parameters/keySince"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The queue gets no further commands.
          headers:
            Edgeraft-Index: {$ref: "#/components/headers/Index"}
            Edgeraft-Repeated: {$ref: "#/components/headers/Repeated"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Subscription"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/queues/{name}/retry:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      operationId: retryJobs
      summary: Put failed jobs back
      parameters:
        - name: id
          in: query
          description: One job. Give this or `state`.
          schema: {type: integer, format: int64}
        - name: state
          in: query
          description: All failed jobs.
          schema: {type: string, enum: [failed]}
        - $ref: "#/components/parameters/idempotencyKey"
        - $ref: "#/components/parameters/keySince"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The jobs wait again.
          headers:
            Edgeraft-Repeated: {$ref: "#/components/headers/Repeated"}
          content: {application/json: {schema: {$ref: "#/components/schemas/JobCount"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/queues/{name}/drop:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      operationId: dropJobs
      summary: Remove jobs
      parameters:
        - name: id
          in: query
          description: One job. Give this or `state`.
          schema: {type: integer, format: int64}
        - name: state
          in: query
          description: All jobs in this state, or with `all` every job.
          schema: {type: string, enum: [waiting, running, paused, failed, scheduled, all]}
        - $ref: "#/components/parameters/idempotencyKey"
        - $ref: "#/components/parameters/keySince"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The jobs are gone.
          headers:
            Edgeraft-Repeated: {$ref: "#/components/headers/Repeated"}
          content: {application/json: {schema: {$ref: "#/components/schemas/JobCount"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/objects:
    get:
      operationId: listObjects
      summary: List the replicated objects
      parameters:
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The objects.
          headers:
            Edgeraft-Applied: {$ref: "#/components/headers/Applied"}
            Edgeraft-Leader-Contact-Ms: {$ref: "#/components/headers/LeaderContactMs"}
            Edgeraft-No-Leader: {$ref: "#/components/headers/NoLeader"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Objects"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/objects/{name}:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      operationId: getObject
      summary: Describe an object
      parameters:
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The object.
          headers:
            Edgeraft-Applied: {$ref: "#/components/headers/Applied"}
            Edgeraft-Leader-Contact-Ms: {$ref: "#/components/headers/LeaderContactMs"}
            Edgeraft-No-Leader: {$ref: "#/components/headers/NoLeader"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Object"}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      operationId: openObject
      summary: Create an object, or raise its version
      parameters:
        - $ref: "#/components/parameters/version"
        - name: encoding
          in: query
          description: An object with another encoding answers `conflict`.
          schema: {type: string}
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The object.
          content: {application/json: {schema: {$ref: "#/components/schemas/Object"}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteObject
      summary: Remove an object
      parameters:
        - $ref: "#/components/parameters/idempotencyKey"
        - $ref: "#/components/parameters/keySince"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The object is gone.
          headers:
            Edgeraft-Repeated: {$ref: "#/components/headers/Repeated"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Deleted"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/objects/{name}/append:
    parameters: [{$ref: "#/components/parameters/name"}]
    post:
      operationId: appendToObject
      summary: Commit a command of an object
      parameters:
        - $ref: "#/components/parameters/version"
        - $ref: "#/components/parameters/idempotencyKey"
        - $ref: "#/components/parameters/keySince"
        - $ref: "#/components/parameters/timeout"
      requestBody: {$ref: "#/components/requestBodies/Bytes"}
      responses:
        "200":
          description: The position of the command.
          headers:
            Edgeraft-Repeated: {$ref: "#/components/headers/Repeated"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Appended"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/objects/{name}/follow:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      operationId: followObject
      summary: Stream the checkpoint and the commands
      parameters:
        - name: lineage
          in: query
          description: To resume, the lineage of your state.
          schema: {type: string}
        - name: after
          in: query
          description: To resume, the number of its last command.
          schema: {type: integer, format: int64}
        - name: stored
          in: query
          description: Add lines of the kind stored.
          schema: {type: boolean}
        - name: build
          in: query
          description: The build of your program. It adds lines of the kind wanted.
          schema: {type: string}
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: An endless stream. An error is its last line.
          headers:
            Edgeraft-Applied: {$ref: "#/components/headers/Applied"}
            Edgeraft-Leader-Contact-Ms: {$ref: "#/components/headers/LeaderContactMs"}
            Edgeraft-No-Leader: {$ref: "#/components/headers/NoLeader"}
          content:
            application/x-ndjson:
              schema: {oneOf: [{$ref: "#/components/schemas/ObjectEvent"}, {$ref: "#/components/schemas/Error"}]}
        default: {$ref: "#/components/responses/Error"}

  /v1/objects/{name}/checkpoint:
    parameters: [{$ref: "#/components/parameters/name"}]
    put:
      operationId: storeCheckpoint
      summary: Store the state after a command
      description: Another state at the same number gets `state_differs`.
      parameters:
        - $ref: "#/components/parameters/lineage"
        - $ref: "#/components/parameters/number"
        - name: later
          in: query
          description: Hand over up to 64 KiB, which the agent stores soon.
          schema: {type: boolean}
        - $ref: "#/components/parameters/timeout"
      requestBody: {$ref: "#/components/requestBodies/Bytes"}
      responses:
        "200":
          description: The object.
          content: {application/json: {schema: {$ref: "#/components/schemas/Object"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/objects/{name}/seal:
    parameters: [{$ref: "#/components/parameters/name"}]
    put:
      operationId: holdSeal
      summary: Hand over a command that the agent appends unless a checkpoint covers the number
      parameters:
        - $ref: "#/components/parameters/lineage"
        - $ref: "#/components/parameters/number"
        - $ref: "#/components/parameters/timeout"
      requestBody: {$ref: "#/components/requestBodies/Bytes"}
      responses:
        "200":
          description: The object.
          content: {application/json: {schema: {$ref: "#/components/schemas/Object"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/objects/{name}/writer:
    parameters: [{$ref: "#/components/parameters/name"}]
    put:
      operationId: handOver
      summary: Hand over the state or its checksum, for checking a replay
      parameters:
        - $ref: "#/components/parameters/lineage"
        - $ref: "#/components/parameters/number"
        - name: build
          in: query
          required: true
          description: The build of your program.
          schema: {type: string}
        - name: has
          in: query
          required: true
          description: What the body has.
          schema: {type: string, enum: [state, seal, none, behind]}
        - name: first
          in: query
          description: This record replaces the others.
          schema: {type: boolean}
        - name: now
          in: query
          description: Store the body at once.
          schema: {type: boolean}
        - $ref: "#/components/parameters/timeout"
      requestBody: {$ref: "#/components/requestBodies/Bytes"}
      responses:
        "200":
          description: The agent has it.
          content: {application/json: {schema: {$ref: "#/components/schemas/Position"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/objects/{name}/writers:
    parameters: [{$ref: "#/components/parameters/name"}]
    get:
      operationId: listWriters
      summary: List the records of the programs that have sent commands
      parameters:
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The records.
          headers:
            Edgeraft-Applied: {$ref: "#/components/headers/Applied"}
            Edgeraft-Leader-Contact-Ms: {$ref: "#/components/headers/LeaderContactMs"}
            Edgeraft-No-Leader: {$ref: "#/components/headers/NoLeader"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Writers"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/objects/{name}/wanted:
    parameters: [{$ref: "#/components/parameters/name"}]
    put:
      operationId: wantState
      summary: Ask running programs for their state
      parameters:
        - $ref: "#/components/parameters/number"
        - name: whole
          in: query
          description: Only a checkpoint will do.
          schema: {type: boolean}
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The object.
          content: {application/json: {schema: {$ref: "#/components/schemas/Object"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/objects/{name}/checked:
    parameters: [{$ref: "#/components/parameters/name"}]
    put:
      operationId: noteChecked
      summary: Record that a checkpoint agrees with the outcomes in the log
      parameters:
        - $ref: "#/components/parameters/lineage"
        - $ref: "#/components/parameters/number"
        - name: sha256
          in: query
          required: true
          description: The checksum of the state.
          schema: {type: string}
        - $ref: "#/components/parameters/timeout"
      requestBody:
        description: A reason, which is reported as by /unsure if the object has such records, but none for its present checkpoint.
        content: {application/octet-stream: {schema: {type: string, format: binary}}}
      responses:
        "200":
          description: The object.
          content: {application/json: {schema: {$ref: "#/components/schemas/Object"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/objects/{name}/unsure:
    parameters: [{$ref: "#/components/parameters/name"}]
    put:
      operationId: reportUnsure
      summary: Report that a change may be lost
      parameters:
        - $ref: "#/components/parameters/timeout"
      requestBody: {$ref: "#/components/requestBodies/Reason"}
      responses:
        "200":
          description: The object.
          content: {application/json: {schema: {$ref: "#/components/schemas/Object"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/objects/{name}/stopped:
    parameters: [{$ref: "#/components/parameters/name"}]
    put:
      operationId: reportStopped
      summary: Report that your program cannot go on
      parameters:
        - $ref: "#/components/parameters/timeout"
      requestBody: {$ref: "#/components/requestBodies/Reason"}
      responses:
        "200":
          description: The object.
          content: {application/json: {schema: {$ref: "#/components/schemas/Object"}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: clearStopped
      summary: Take that report back
      parameters:
        - name: all
          in: query
          description: Remove the reports of all devices, also those of /unsure.
          schema: {type: boolean}
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The object.
          content: {application/json: {schema: {$ref: "#/components/schemas/Object"}}}
        default: {$ref: "#/components/responses/Error"}

  /v1/status:
    get:
      operationId: getStatus
      summary: Describe this device and its cluster
      responses:
        "200":
          description: The status.
          content: {application/json: {schema: {$ref: "#/components/schemas/Status"}}}
        default: {$ref: "#/components/responses/Error"}

  /healthz:
    get:
      operationId: checkHealth
      summary: Ask whether the agent works
      responses:
        "200":
          description: It does.
          content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}
        default: {$ref: "#/components/responses/Error"}

  /readyz:
    get:
      operationId: checkReadiness
      summary: Ask whether this member has caught up with a leader
      responses:
        "200":
          description: It has.
          content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}
        default: {$ref: "#/components/responses/Error"}

components:
  parameters:
    key:
      name: key
      in: path
      required: true
      description: 1 to 512 bytes. It may have slashes.
      schema: {type: string}
    name:
      name: name
      in: path
      required: true
      description: 1 to 64 letters, digits and `_.@-`, beginning with a letter, a digit or `_`.
      schema: {type: string}
    lockOrSession:
      name: name
      in: path
      required: true
      description: 1 to 64 letters, digits and `_.@-`, beginning with a letter, a digit or `_`. A session has `~` and 1 to 63 random letters or digits, new for each try to acquire.
      schema: {type: string}
    timeout:
      name: timeout
      in: query
      description: >-
        How long to wait for the cluster: 10s by default, and at most 60s. Without this parameter, a call that is no stream
        also takes the header `Edgeraft-Timeout`, for up to 24h.
      schema: {$ref: "#/components/schemas/Duration"}
    consistency:
      name: consistency
      in: query
      description: A stale read needs no leader, and may be outdated.
      schema: {type: string, enum: [linearizable, stale]}
    prefix:
      name: prefix
      in: query
      description: Only keys that begin with this.
      schema: {type: string}
    limit:
      name: limit
      in: query
      description: The most items on a page.
      schema: {type: integer, minimum: 1, maximum: 1000}
    ifIndex:
      name: if_index
      in: query
      description: The key must have last changed at this index, or be absent for 0. Otherwise the error is `compare_failed`.
      schema: {type: integer, format: int64}
    lock:
      name: lock
      in: query
      description: Answer `lock_lost` unless this lock or session is held with `token`.
      schema: {type: string}
    token:
      name: token
      in: query
      description: The fencing token of `lock`.
      schema: {type: integer, format: int64}
    ephemeral:
      name: ephemeral
      in: query
      description: The keys that are put expire when `lock` ends. Not with a TTL.
      schema: {type: boolean}
    heldToken:
      name: token
      in: query
      required: true
      description: The token from /acquire.
      schema: {type: integer, format: int64}
    jobAttempts:
      name: attempts
      in: query
      description: The number of failures after which the job is set aside. 5 by default.
      schema: {type: integer, minimum: 1, maximum: 1000}
    jobOutbox:
      name: outbox
      in: query
      description: If the cluster cannot take the job now, keep it on this device and forward it later. See programs/outbox.md.
      schema: {type: boolean}
    jobAfter:
      name: after
      in: query
      description: The job does not begin earlier. Time without a quorum does not count.
      schema: {$ref: "#/components/schemas/Duration"}
    jobWithin:
      name: within
      in: query
      description: The job is set aside unless it is known to begin within this time, counted from the end of `after`.
      schema: {$ref: "#/components/schemas/Duration"}
    jobUptime:
      name: uptime
      in: query
      description: The device's CLOCK_BOOTTIME at the first try. The deadline then includes the time that the put itself has taken.
      schema: {$ref: "#/components/schemas/Duration"}
    jobOrdered:
      name: ordered
      in: query
      description: Later jobs wait until this one is done or set aside.
      schema: {type: boolean}
    jobID:
      name: id
      in: query
      required: true
      description: The ID of the job.
      schema: {type: integer, format: int64}
    receipt:
      name: receipt
      in: query
      required: true
      description: The receipt from /take.
      schema: {type: integer, format: int64}
    version:
      name: version
      in: query
      description: The version of your program's code. One that does not fit gets `wrong_version`.
      schema: {type: integer, minimum: 1, maximum: 65535}
    lineage:
      name: lineage
      in: query
      required: true
      description: The history within which `number` counts.
      schema: {type: string}
    number:
      name: number
      in: query
      required: true
      description: The number of the last command in the state.
      schema: {type: integer, format: int64}
    idempotencyKey:
      name: Idempotency-Key
      in: header
      description: 1 to 64 bytes, new for each change. A repetition has no effect, and gets the first answer.
      schema: {type: string}
    keySince:
      name: Edgeraft-Key-Since
      in: header
      description: An index seen before the first use of the idempotency key. A forgotten key then gets `key_forgotten`.
      schema: {type: integer, format: int64}
    leaving:
      name: Edgeraft-Leaving
      in: header
      description: The caller is a worker that is stopping, and may give its job back. So this call lets no other job pass.
      schema: {type: boolean}
    lastEventID:
      name: Last-Event-ID
      in: header
      description: Resumes server-sent events.
      schema: {type: string}

  headers:
    Index:
      description: The index of this change, or of the key's last one.
      schema: {type: integer, format: int64}
    Applied:
      description: The applied index of this device.
      schema: {type: integer, format: int64}
    Cluster:
      description: The ID of the cluster to which the indexes belong. A watch at a limited socket may add a suffix; give it back unchanged.
      schema: {type: string}
    NoLeader:
      description: In a stale read, the device hears no leader, so newer values may exist.
      schema: {type: boolean}
    LeaderContactMs:
      description: In a stale read, the time since a leader was heard, or `unknown`.
      schema: {type: string}
    ExpiresInMs:
      description: The remaining life of a key with a TTL.
      schema: {type: integer, format: int64}
    Repeated:
      description: The idempotency key was known, so this call had no effect.
      schema: {type: boolean}

  requestBodies:
    Bytes:
      description: Any bytes. Values, jobs and commands have up to 64 KiB by default.
      content: {application/octet-stream: {schema: {type: string, format: binary}}}
    Reason:
      description: Up to 4 KiB of UTF-8 text for people.
      content: {application/octet-stream: {schema: {type: string, format: binary}}}
    Batch:
      required: true
      content: {application/json: {schema: {$ref: "#/components/schemas/Batch"}}}
    Txn:
      required: true
      content: {application/json: {schema: {$ref: "#/components/schemas/Txn"}}}

  responses:
    Error:
      description: |
        Go by `code`. A change was not applied, except after `outcome_unknown`, `key_forgotten` and `internal`, where it may have been.

        - 400: `bad_request`
        - 403: `forbidden`
        - 404: `not_found`
        - 409: `compare_failed`, `conflict`, `job_lost`, `key_forgotten`, `key_reused`, `lock_held`, `lock_lost`, `lock_pinned`
        - 409: `ran_lately`, `state_differs`, `unknown_position`, `upgrade_needed`, `wrong_version`
        - 410: `compacted`
        - 413: `too_large`
        - 429: `too_many_keys`, `too_many_requests`
        - 500: `internal`
        - 503: `no_leader`, `not_founded`, `removed`, `stopping`
        - 504: `outcome_unknown`
        - 507: `checkpoint_needed`, `disk_full`, `log_full`, `outbox_full`, `queue_full`, `state_full`
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}

  schemas:
    Duration: {type: string, description: "A number with a unit, such as 500ms, 10s or 24h.", example: 10s}
    JobState: {type: string, enum: [waiting, running, paused, failed, scheduled]}
    Empty: {type: object}
    Error:
      type: object
      required: [error]
      properties:
        error: {$ref: "#/components/schemas/ErrorDetail"}
    ErrorDetail:
      type: object
      required: [code, message]
      properties:
        code: {type: string}
        message: {type: string, description: "For people, with the next step."}
        retry_after_ms: {type: integer, format: int64}
        resume_from: {type: integer, format: int64, description: The index at which a watch can continue.}
        cause:
          type: string
          enum: [ran_here, time_unknown, asked_before, ran_elsewhere]
          description: |
            For `ran_lately`, the first that applies: this device has started the last run; its agent has started since, so the run may be
            longer ago than its clocks show; it has refused another call since; another device has run the job.
    Applied:
      type: object
      required: [index, term]
      properties:
        index: {type: integer, format: int64}
        term: {type: integer, format: int64}
        result: {nullable: true, description: "The result of a Go program's command, if it is JSON."}
        result_base64: {type: string, format: byte}
        result_not_kept: {type: boolean, description: "In a repetition, the first result was too long to keep."}
    KeyValue:
      type: object
      required: [key, index]
      properties:
        key: {type: string}
        value: {type: string}
        value_base64: {type: string, format: byte}
        index: {type: integer, format: int64, description: Of its last change.}
        expires_in_ms: {type: integer, format: int64}
    List:
      type: object
      required: [applied, items]
      properties:
        applied: {type: integer, format: int64}
        items: {type: array, items: {$ref: "#/components/schemas/KeyValue"}}
        next: {type: string, description: Absent on the last page.}
    Txn:
      type: object
      properties:
        compare: {type: array, items: {$ref: "#/components/schemas/Compare"}}
        then: {type: array, items: {$ref: "#/components/schemas/Operation"}}
        else: {type: array, items: {$ref: "#/components/schemas/Operation"}}
    Compare:
      type: object
      required: [key, index]
      properties:
        key: {type: string}
        index: {type: integer, format: int64, description: "Of its last change, or 0 for an absent key."}
    Operation:
      type: object
      required: [op, key]
      properties:
        op: {type: string, enum: [put, delete]}
        key: {type: string}
        value: {type: string}
        value_base64: {type: string, format: byte}
        ttl: {$ref: "#/components/schemas/Duration"}
    Batch:
      type: object
      required: [values]
      properties:
        values:
          type: array
          description: Together they have up to 64 KiB by default.
          minItems: 1
          maxItems: 1000
          items: {$ref: "#/components/schemas/Value"}
    Value:
      type: object
      description: It has one of the two fields.
      properties:
        value: {type: string}
        value_base64: {type: string, format: byte}
    TxnResult:
      type: object
      required: [index, term, succeeded]
      properties:
        index: {type: integer, format: int64}
        term: {type: integer, format: int64}
        succeeded: {type: boolean, description: All comparisons held.}
    Event:
      type: object
      required: [index, term, kind]
      properties:
        index: {type: integer, format: int64}
        term: {type: integer, format: int64}
        kind: {type: string, enum: [command, put, delete, expire, present, current, progress, no_leader]}
        key: {type: string}
        value: {type: string}
        value_base64: {type: string, format: byte}
        more: {type: boolean, description: Another line with this index follows.}
        expires_in_ms: {type: integer, format: int64}
        cluster: {type: string}
        position: {type: string, description: "An opaque text for `from`. The kinds `present` and `no_leader` have none."}
    Lock:
      type: object
      required: [name, state, since_ms]
      properties:
        name: {type: string, description: Its name.}
        owner: {type: string, description: The ID of the holder.}
        owner_name: {type: string, description: The name of the holder.}
        token: {type: integer, format: int64, description: The fencing token.}
        ttl_ms: {type: integer, format: int64, description: The TTL.}
        lease_ms: {type: integer, format: int64, description: "A short lease, which replaces the TTL for the holder."}
        no_lease: {type: string, description: "In the answer to a call that asks for a short lease, why there is none."}
        address: {type: string, description: The virtual IP.}
        state: {type: string, description: "`held` or `free`. Without a leader, a held lock is `stopped` on the holder after its TTL, unless it is pinned, and `unknown` elsewhere after 3 s."}
        since_ms: {type: integer, format: int64, description: The time for which it has had that state.}
        successor: {type: string, description: The device to which the holder should hand over.}
        pin: {type: integer, format: int64, description: "The number of its pin, if it is pinned."}
        lost_by: {type: string, description: "The name of the previous holder, if its lease expired."}
        waiting: {type: array, items: {type: string}, description: The names of the other devices that wait for the lock.}
    Locks:
      type: object
      required: [locks]
      properties:
        locks: {type: array, items: {$ref: "#/components/schemas/Lock"}}
    Queue:
      type: object
      required: [name, waiting, running, paused, failed, bytes]
      properties:
        name: {type: string, description: Its name.}
        waiting: {type: integer, format: int64, description: The number of jobs that wait for a worker.}
        running: {type: integer, format: int64, description: The number of jobs that a worker has.}
        paused: {type: integer, format: int64, description: The number of jobs that pause after a failed attempt.}
        failed: {type: integer, format: int64, description: The number of jobs that are set aside.}
        bytes: {type: integer, format: int64, description: The size of its jobs.}
        full: {type: boolean, description: "It refuses jobs, or nearly does."}
        scheduled: {type: integer, format: int64, description: The number of jobs for later.}
        untracked: {type: boolean, description: Workers and times are unknown until all members are upgraded.}
        workers: {type: integer, format: int64, description: The number of its workers.}
        oldest_ms: {type: integer, format: int64, description: "The age of the oldest job that is waiting, running or paused."}
        still_ms: {type: integer, format: int64, description: "The time for which there have been such jobs, and no present worker has begun or finished one."}
        running_ms: {type: integer, format: int64, description: The longest time for which a worker has had its present job.}
        subscribed: {type: boolean, description: Each command becomes a job of this queue.}
        behind: {type: boolean, description: The subscription has used half of its room.}
        stuck: {type: integer, format: int64, description: The ID of the job whose command holds the queue because it keeps failing.}
    Subscription:
      type: object
      required: [index, commands]
      properties:
        index: {type: integer, format: int64, description: "The commands after this index become jobs of the queue, or no longer do."}
        commands: {type: integer, format: int64, description: The number of commands that the queue has.}
    Queues:
      type: object
      required: [queues]
      properties:
        idle: {type: array, items: {$ref: "#/components/schemas/Queue"}, description: The names that have workers and no jobs.}
        queues: {type: array, items: {$ref: "#/components/schemas/Queue"}}
    Job:
      type: object
      required: [queue, id, state, attempts]
      properties:
        queue: {type: string}
        id: {type: integer, format: int64, description: The same in each attempt.}
        state: {type: string, enum: [waiting, running, paused, failed, scheduled, outbox]}
        value: {type: string}
        value_base64: {type: string, format: byte}
        index: {type: integer, format: int64, description: "For the job of a subscription, the index of its command."}
        attempts: {type: integer, format: int64, description: How often it was handed out.}
        receipt: {type: integer, format: int64, description: Names this attempt. Only /take gives it.}
        last: {type: integer, format: int64, description: "In the first job of a batch, the ID of the last. Give it back with `done`."}
        device: {type: string, description: The ID of the device of the last attempt.}
        error: {type: string, description: The reason of the last failure.}
        ordered: {type: boolean}
        age_ms: {type: integer, format: int64, description: "Since its put, or since the time for which it was scheduled."}
        running_ms: {type: integer, format: int64, description: Since its worker got it.}
        due_in_ms: {type: integer, format: int64, description: Until a scheduled or paused job may begin.}
        within_ms: {type: integer, format: int64, description: The age at which it is set aside.}
    Jobs:
      type: object
      required: [jobs]
      properties:
        jobs: {type: array, items: {$ref: "#/components/schemas/Job"}}
        next: {type: integer, format: int64, description: Absent on the last page.}
    Queued:
      type: object
      properties:
        id: {type: integer, format: int64, description: Absent only with `outbox`.}
        outbox: {type: boolean, description: The job is not committed yet. Only this device has it.}
    Taken:
      type: object
      properties:
        job: {$ref: "#/components/schemas/Job"}
        jobs: {type: array, items: {$ref: "#/components/schemas/Job"}}
    JobCount:
      type: object
      required: [count]
      properties:
        count: {type: integer, format: int64}
    Object:
      type: object
      required: [name, lineage, number, version, checkpoint, checkpoint_bytes, command_bytes, limit_bytes]
      properties:
        name: {type: string, description: Its name.}
        lineage: {type: string, description: "The history within which the numbers count. It changes with a delete, a restore and a recovery."}
        number: {type: integer, format: int64, description: The number of its newest command.}
        version: {type: integer, format: int64, description: The version of its code that is in force.}
        checkpoint: {type: integer, format: int64, description: The number of the last command in its checkpoint.}
        checkpoint_bytes: {type: integer, format: int64, description: The size of the checkpoint.}
        command_bytes: {type: integer, format: int64, description: The size of the later commands.}
        limit_bytes: {type: integer, format: int64, description: The limit for that size.}
        differing: {type: array, items: {type: string}, description: The IDs of the devices whose state differed.}
        encoding: {type: string, description: "The encoding, as its first program has named it."}
        stopped: {type: array, items: {$ref: "#/components/schemas/ObjectReport"}, description: The reports of programs that cannot go on.}
        unsure: {type: array, items: {$ref: "#/components/schemas/ObjectReport"}, description: The reports of programs that may have lost a change.}
    ObjectReport:
      type: object
      required: [device, reason]
      properties:
        device: {type: string, description: The ID of the program's device.}
        reason: {type: string, description: "The reason, as the program gave it."}
    Objects:
      type: object
      required: [objects]
      properties:
        objects: {type: array, items: {$ref: "#/components/schemas/Object"}}
    Deleted:
      type: object
      required: [index]
      properties:
        index: {type: integer, format: int64}
    Position:
      type: object
      required: [lineage, number]
      properties:
        lineage: {type: string}
        number: {type: integer, format: int64}
    Appended:
      type: object
      required: [lineage, number, index]
      properties:
        lineage: {type: string}
        number: {type: integer, format: int64}
        index: {type: integer, format: int64}
    ObjectEvent:
      type: object
      required: [kind, number]
      properties:
        kind: {type: string, enum: [checkpoint, command, version, stored, wanted, current, progress, no_leader]}
        number: {type: integer, format: int64}
        lineage: {type: string}
        version: {type: integer, format: int64}
        time_ms: {type: integer, format: int64, description: The same on all devices.}
        sha256: {type: string}
        value: {type: string}
        value_base64: {type: string, format: byte}
        more: {type: boolean, description: The next line has more of this checkpoint.}
        due: {type: boolean, description: Store a checkpoint after this line.}
    Writer:
      type: object
      required: [device, build, version]
      properties:
        device: {type: string}
        build: {type: string}
        version: {type: integer, format: int64}
        running: {type: boolean}
        number: {type: integer, format: int64}
        seal: {type: string}
    Writers:
      type: object
      required: [object, writers, self]
      properties:
        object: {$ref: "#/components/schemas/Object"}
        writers: {type: array, items: {$ref: "#/components/schemas/Writer"}}
        self: {type: string, description: The ID of this device.}
        following: {type: array, items: {type: string}}
    Health:
      type: object
      required: [status]
      properties:
        status: {type: string, enum: [ok]}
    Status:
      type: object
      required: [answer, findings, version, uptime_ms, node, cluster, members, locks]
      properties:
        grant: {type: string, description: "At [a limited socket](programs/access.md), the name of its grant. The fields that it may not show are empty or 0."}
        answer: {$ref: "#/components/schemas/Answer"}
        findings: {type: array, items: {$ref: "#/components/schemas/Finding"}, description: "The [findings](reference/findings.md). The most urgent comes first."}
        version: {type: string, description: The version of the agent.}
        uptime_ms: {type: integer, format: int64, description: How long the agent has run.}
        node: {$ref: "#/components/schemas/Node"}
        cluster: {$ref: "#/components/schemas/Cluster"}
        members: {type: array, items: {$ref: "#/components/schemas/Member"}, description: All members of the cluster.}
        locks: {type: array, items: {$ref: "#/components/schemas/Lock"}, description: "The locks, sorted by name. They include free ones for which a program waits."}
        services: {type: array, items: {$ref: "#/components/schemas/Service"}, nullable: true, description: "The services, sorted by name. They include the programs under plain locks."}
        objects: {type: array, items: {$ref: "#/components/schemas/Object"}, description: "The replicated objects, sorted by name."}
        queues: {type: array, items: {$ref: "#/components/schemas/Queue"}, description: The queues that have jobs or are subscribed.}
        watches_outrun: {type: integer, format: int64, description: The number of watches on this device that have missed commands or changes.}
        outbox: {$ref: "#/components/schemas/Outbox"}
        traffic: {$ref: "#/components/schemas/Traffic"}
        mqtt: {$ref: "#/components/schemas/MQTT"}
        bridge: {$ref: "#/components/schemas/Bridge"}
        storage: {$ref: "#/components/schemas/Storage"}
        state: {$ref: "#/components/schemas/State"}
        clock: {$ref: "#/components/schemas/Clock"}
        founding: {$ref: "#/components/schemas/Founding"}
    Answer:
      type: object
      description: "Whether everything is fine, as in the first lines of `edgeraft status`."
      required: [level, text]
      properties:
        level: {type: string, description: "One of `fine`, `wait`, `new`, `look` and `down`. It is empty at a limited socket."}
        text: {type: string, description: The verdict.}
        detail: {type: string, description: The line below the verdict.}
    Finding:
      type: object
      required: [code, level, text]
      properties:
        code: {type: string, description: The kind of finding.}
        level: {type: string, description: "Its level, as in the answer."}
        device: {type: string, description: The name of the device that it concerns.}
        text: {type: string, description: A short title.}
        detail: {type: string, description: The reason in words. It may have what only this device knows.}
        next: {type: string, description: The command to type.}
        also: {type: array, items: {$ref: "#/components/schemas/Step"}, description: Alternatives to that command.}
        service: {type: string, description: The name of the service that it concerns.}
        services: {type: array, items: {type: string}, description: "The names of all services, if one cause hits several. `service` is then one of them."}
        cause: {type: string, description: "The [code of the reason](reference/findings.md#one-finding-for-each-cause)."}
        subject: {type: string, description: What the cause is about.}
    Node:
      type: object
      description: This device.
      required: [id, name, state, role, term, applied]
      properties:
        id: {type: string, description: Its ID.}
        name: {type: string, description: Its name.}
        state: {type: string, description: "One of `waiting_for_key`, `starting`, `waiting_for_cluster`, `member` and `removed`."}
        role: {type: string, description: "Its Raft role: `follower`, `precandidate`, `candidate` or `leader`."}
        term: {type: integer, format: int64, description: Its Raft term.}
        commit: {type: integer, format: int64, description: The last committed index.}
        applied: {type: integer, format: int64, description: The last applied index.}
        last: {type: integer, format: int64, description: The last index of its log.}
        last_term: {type: integer, format: int64, description: The term of that entry.}
        stable: {type: integer, format: int64, description: The last index on stable storage.}
        pid: {type: integer, format: int64, description: The process ID of the agent.}
        behind: {type: boolean, description: The device lags too far to answer reads.}
    Cluster:
      type: object
      description: "The cluster, as this device knows it."
      required: [name]
      properties:
        name: {type: string, description: Its name.}
        id: {type: string, description: Its UUID.}
        leader: {type: string, description: The ID of the leader.}
        leader_name: {type: string, description: The name of the leader.}
        leader_contact_ms: {type: integer, format: int64, description: The time since the leader was heard.}
        heartbeat_ms: {type: integer, format: int64, description: The setting `timing.heartbeat` of this device.}
    Step:
      type: object
      properties:
        text: {type: string, description: When to choose this alternative.}
        command: {type: string, description: The command to type.}
    Member:
      type: object
      properties:
        id: {type: string, description: Its ID.}
        name: {type: string, description: Its name.}
        role: {type: string, description: "`voter` or `learner`."}
        leader: {type: boolean, description: It is the leader.}
        self: {type: boolean, description: It is this device.}
        address: {type: string, description: The address at which this device reaches it.}
        transport: {type: string, description: The transport by which this device reaches it.}
        state: {type: string, description: "[Whether it is heard](reference/findings.md#a-device-that-is-not-heard): `alive`, `restarting`, `silent`, `missing` or `gone`."}
        since: {type: string, description: "When it was last heard, in the format of RFC 3339. It is absent while the member is alive."}
        last_contact_ms: {type: integer, format: int64, description: The time since this device last heard it.}
        round_trip_us: {type: integer, format: int64, description: The time of a round trip to it.}
        paths: {type: array, items: {$ref: "#/components/schemas/Path"}, description: "All paths to it. If none is marked as used, all are used."}
        last_index: {type: integer, format: int64, description: The end of its log when it last stood for election.}
        last_term: {type: integer, format: int64, description: The term of that entry.}
        version: {type: string, description: The version of its agent.}
        may_fail: {type: boolean, description: "Whether [the cluster would go on without it](reference/monitoring-rules.md#which-device-may-fail). It is absent while the member is away, or while that is not known."}
        drained: {type: boolean, description: It is drained.}
        joined_ms: {type: integer, format: int64, description: The time since this device saw it join.}
        lag: {type: integer, format: int64, description: The number of entries that it lacks. Only the leader reports this.}
        disk_short: {type: boolean, description: It is short of disk space. Only the leader and the member itself report this.}
        ip: {type: string, description: "The IP address that it reports as its own, of IPv4 if it has one."}
        card_years: {type: number, description: The expected life of its card.}
    Path:
      type: object
      properties:
        transport: {type: string, description: The transport of this path.}
        used: {type: boolean, description: It is the only path in use.}
        broken: {type: boolean, description: No answers arrive on it.}
        last_contact_ms: {type: integer, format: int64, description: The time since the member was heard on it.}
        round_trip_us: {type: integer, format: int64, description: The time of a round trip on it.}
    Service:
      type: object
      properties:
        name: {type: string, description: Its name.}
        state: {type: string, description: "One of `starting`, `running`, `failing`, `paused`, `stopping`, `stopped` and `unknown`."}
        detail: {type: string, description: "The last error, or what the service waits for."}
        cause: {type: string, description: The code for `detail`.}
        subject: {type: string, description: What the cause is about.}
        device: {type: string, description: The ID of the holder.}
        device_name: {type: string, description: The name of the holder.}
        token: {type: integer, format: int64, description: The fencing token of the holder.}
        version: {type: string, description: The version of the packages or images on the holder.}
        pinned: {type: boolean, description: The service is pinned.}
        no_lease: {type: string, description: Why `--fast` has no effect.}
        recovered: {type: boolean, description: The service runs well on the holder after a failure there.}
        standbys: {type: array, items: {$ref: "#/components/schemas/Standby"}, nullable: true, description: The other devices that have the service.}
        warnings: {type: array, items: {$ref: "#/components/schemas/ServiceWarning"}, description: "Faults that need a person, but do not stop the service."}
        spec: {$ref: "#/components/schemas/ServiceSpec"}
    Standby:
      type: object
      properties:
        device: {type: string, description: Its ID.}
        device_name: {type: string, description: Its name.}
        ready: {type: boolean, description: It could take over now.}
        reason: {type: string, description: Why it is not ready.}
        cause: {type: string, description: The code for `reason`.}
        subject: {type: string, description: What the cause is about.}
        failed: {type: boolean, description: The service has failed there.}
        data: {$ref: "#/components/schemas/DataProgress"}
        version: {type: string, description: The version of its packages or images.}
        differs: {type: string, description: How it differs from the holder.}
    DataProgress:
      type: object
      description: The state of its copy of the data.
      properties:
        state: {type: string, description: "One of `following`, `first_copy` and `catching_up`."}
        behind_ms: {type: integer, format: int64, description: The worst recent lag of the copy while it is following.}
        percent: {type: integer, format: int64, description: "The share of the data that it has, unless it is following."}
        left_ms: {type: integer, format: int64, description: The estimated time until it has all.}
        written_per_day: {type: integer, format: int64, description: "The bytes that copying writes per day, at the rate of the last full hour."}
    ServiceWarning:
      type: object
      properties:
        device_name: {type: string, description: The name of the device that has the fault.}
        code: {type: string, description: The kind of warning. Most have none.}
        text: {type: string, description: The fault in words.}
        next: {type: string, description: The command to type on that device.}
        full: {type: boolean, description: The cause is a full disk.}
        cause: {type: string, description: The code for `text`.}
        subject: {type: string, description: What the cause is about.}
    ServiceSpec:
      type: object
      description: The definition of the service. A plain lock has none.
      properties:
        name: {type: string, description: The name of the service.}
        units: {type: array, items: {type: string}, description: "Its systemd units, in the order of their start."}
        compose: {type: string, description: The path of its Compose file.}
        compose_sum: {type: string, description: The checksum of that file and of its override file.}
        files: {type: array, items: {type: string}, description: "The folders of the removed option `--files`. No device runs a service that still has one."}
        data: {type: array, items: {type: string}, description: The folders of `--data`.}
        exclude: {type: array, items: {type: string}, description: The patterns of `--exclude`.}
        check: {type: string, description: "`(hidden)` if the service has a health check. `sudo edgeraft service status` shows its text."}
        socket: {type: boolean, description: Its units may use the agent's socket.}
        access: {type: string, description: The grant whose limited socket they use.}
        project: {$ref: "#/components/schemas/ComposeProject"}
        address: {type: string, description: The virtual IP.}
        ttl_ms: {type: integer, format: int64, description: "The TTL, unless it is the default."}
        prefer: {type: string, description: The name or ID of the preferred device.}
        freeze: {type: boolean, description: The option `--freeze`.}
        fast: {type: boolean, description: The option `--fast`.}
        on_stop: {type: string, description: "`wait`, or absent if a stop on the holder moves the service."}
        stopped: {type: boolean, description: Someone has stopped the service.}
        pinned_to: {type: string, description: The ID of the device that is to keep the service.}
        restarts: {type: integer, format: int64, description: A number that changes with each request for a restart.}
        max_loss_ms: {type: integer, format: int64, description: "The option `--max-loss`, unless it is the default."}
        data_over_mqtt: {type: boolean, description: The data may be copied through a broker.}
        data_links: {type: object, additionalProperties: {type: string}, description: "The links and bind mounts by which a unit reaches its data, each with the path to which it leads."}
        meant: {type: array, items: {type: string}, description: "The names that were given to [`--accept`](reference/service-rules.md#what---accept-takes)."}
        images: {type: array, items: {$ref: "#/components/schemas/UsedImage"}, description: The images that last used the data.}
        unfinished: {type: boolean, description: The migration by these images has not yet succeeded.}
        packages: {type: array, items: {$ref: "#/components/schemas/UsedImage"}, description: "The packages that last used the data, each with the name of its unit as the part."}
        returns_to: {type: array, items: {type: string}, description: The IDs of the devices to which the service returns after their reboot.}
        reserved_for: {type: string, description: The ID of a device that has shut down while the service waited for a person. No other device starts it.}
        version: {type: integer, format: int64, description: The index of the last change of the definition.}
    ComposeProject:
      type: object
      description: How its Compose project is started. An absent field stands for the default of Compose.
      properties:
        name: {type: string, description: The name of the project.}
        files: {type: array, items: {type: string}, description: "All Compose files, in their order."}
        directory: {type: string, description: The directory of the project.}
        env_files: {type: array, items: {type: string}, description: The env files.}
        profiles: {type: array, items: {type: string}, description: The active profiles.}
        user: {type: string, description: "The value of `$USER` in the files."}
        home: {type: string, description: "The value of `$HOME` and `~` in the files."}
    UsedImage:
      type: object
      properties:
        part: {type: string, description: The part that has used the image.}
        name: {type: string, description: The name of the image.}
        tag: {type: string, description: Its tag.}
        version: {type: string, description: The version in its label.}
        digest: {type: string, description: The first digits of its digest.}
        built: {type: integer, format: int64, description: "When it was built, in seconds since 1970."}
    Outbox:
      type: object
      description: "The [outbox](programs/outbox.md) of this device."
      properties:
        queues: {type: array, items: {$ref: "#/components/schemas/OutboxQueue"}, description: The queues that have jobs in it.}
        full: {$ref: "#/components/schemas/OutboxFull"}
        failure: {type: string, description: Why it takes no jobs until the agent restarts.}
        damaged: {type: string, description: The path of the note that says what was damaged.}
    OutboxQueue:
      type: object
      properties:
        name: {type: string, description: The name of the queue.}
        jobs: {type: integer, format: int64, description: The number of its jobs in the outbox.}
        bytes: {type: integer, format: int64, description: The size of their files.}
        obstacle: {$ref: "#/components/schemas/Obstacle"}
    Obstacle:
      type: object
      description: The error of the last attempt to forward them.
      properties:
        code: {type: string, description: The error code.}
        message: {type: string, description: The error in words.}
    OutboxFull:
      type: object
      description: The last refusal of a job.
      properties:
        queue: {type: string, description: The queue that was refused a job.}
        card: {type: boolean, description: The card was nearly full. Otherwise the outbox had reached a limit.}
    Traffic:
      type: object
      description: The traffic of all transports since the agent started.
      properties:
        sent_packets: {type: integer, format: int64, description: The packets sent.}
        sent_bytes: {type: integer, format: int64, description: The bytes sent.}
        received_packets: {type: integer, format: int64, description: The packets received.}
        received_bytes: {type: integer, format: int64, description: The bytes received.}
        dropped: {type: object, additionalProperties: {type: integer, format: int64}, nullable: true, description: "The dropped packets, by reason."}
    MQTT:
      type: object
      description: "The connection of [the MQTT transport](operate/mqtt.md)."
      properties:
        connected: {type: boolean, description: There is a connection.}
        broker: {type: string, description: "The broker that is connected, or the last one that was tried."}
        for_ms: {type: integer, format: int64, description: "The time for which it has been connected, or not."}
        error: {type: string, description: The last error.}
        refused: {type: array, items: {type: string}, description: "Up to 8 operations that the broker refuses, each as a text with its topic."}
        max_packet: {type: integer, format: int64, description: The size of the largest packet on the connection.}
        keepalive_ms: {type: integer, format: int64, description: The keep-alive interval in use.}
    Bridge:
      type: object
      description: "The state of [the bridge](programs/bridge.md) on this device. Its counters begin at the start of the agent."
      properties:
        state: {type: string, description: "One of `standby`, `offline` and `online`."}
        broker: {type: string, description: Its broker.}
        keys: {type: integer, format: int64, description: "The number of its shared keys, while it is online."}
        requests: {type: integer, format: int64, description: "The requests received, with the refused ones."}
        delayed: {type: integer, format: int64, description: The requests that had to wait because of the rate.}
        refused: {type: object, additionalProperties: {type: integer, format: int64}, nullable: true, description: "The requests that got an error, by error code."}
        unpublished: {type: integer, format: int64, description: "The values, commands and responses that the broker did not take."}
        error: {type: string, description: "The last failure at the broker, while it is offline."}
    Storage:
      type: object
      description: The log and its disk.
      properties:
        saves: {type: integer, format: int64, description: The writes to the log since the start.}
        log_bytes: {type: integer, format: int64, description: The size of the log entries in memory.}
        snapshot: {type: integer, format: int64, description: "The last index in the newest Raft snapshot, or 0."}
        disk: {$ref: "#/components/schemas/Disk"}
        writing_ms: {type: integer, format: int64, description: How long the present write has taken.}
        written: {$ref: "#/components/schemas/Written"}
        card: {$ref: "#/components/schemas/Card"}
        forecast: {$ref: "#/components/schemas/Forecast"}
    Disk:
      type: object
      description: The disk space for the log.
      properties:
        mode: {type: string, description: "`ok`; or `short`, in which a leader takes no commands; or `full`, in which the device stores no entries."}
        file_bytes: {type: integer, format: int64, description: The size of the database.}
        unused_bytes: {type: integer, format: int64, description: Its unused space.}
        reserve_bytes: {type: integer, format: int64, description: "Its reserve for votes, Raft snapshots and changes of members."}
    Written:
      type: object
      description: What the agent has written to the card.
      properties:
        since_start: {$ref: "#/components/schemas/Amount"}
        ever: {$ref: "#/components/schemas/Amount"}
        running_ms: {type: integer, format: int64, description: The time that `ever` covers.}
        today_bytes: {type: integer, format: int64, description: The bytes written today (UTC).}
    Amount:
      type: object
      description: "The writes in the period that the field names."
      properties:
        bytes: {type: integer, format: int64, description: "The bytes written, without the journal of the file system."}
        syncs: {type: integer, format: int64, description: The number of flushes.}
    Card:
      type: object
      description: What the kernel knows of the disk of the database.
      properties:
        file_system_bytes: {type: integer, format: int64, description: The size of the file system.}
        free_bytes: {type: integer, format: int64, description: Its free space.}
        device: {type: string, description: The name of the block device.}
        bytes: {type: integer, format: int64, description: The size of the card.}
        kind: {type: string, description: "`SD`, `MMC` or `memory`."}
        model: {type: string, description: The model of the card.}
        life_used_percent: {type: integer, format: int64, description: "The share of its life that an eMMC has used, at most."}
        spare_blocks: {type: string, description: "The state of an eMMC's spare blocks: `normal`, `warning` or `urgent`."}
    Forecast:
      type: object
      description: The expected life of the card at the present rate of writes.
      properties:
        years: {type: number, description: The expected life.}
        bytes_per_day: {type: integer, format: int64, description: The rate of writes.}
        card_bytes: {type: integer, format: int64, description: The assumed size of the card.}
        erase_cycles: {type: integer, format: int64, description: The assumed number of erase cycles.}
        write_amplification: {type: integer, format: int64, description: The assumed write amplification.}
    State:
      type: object
      description: The size of the shared state.
      properties:
        keys: {type: integer, format: int64, description: The number of keys.}
        expiring: {type: integer, format: int64, description: The number of keys that expire.}
        bytes: {type: integer, format: int64, description: "The size, including objects and queue jobs."}
        idempotency_keys: {type: integer, format: int64, description: The number of idempotency keys.}
        limit_bytes: {type: integer, format: int64, description: The limit for `bytes`.}
        app: {$ref: "#/components/schemas/AppState"}
    AppState:
      type: object
      description: "The state machine of a [Go program](programs/go.md#embed-the-agent)."
      properties:
        bytes: {type: integer, format: int64, description: The size of its last snapshot.}
        version: {type: integer, format: int64, description: The version that is in force.}
        compared: {type: boolean, description: Its state is compared with that of the other devices.}
    Clock:
      type: object
      description: The wall clock of this device.
      properties:
        time: {type: string, description: "The time, in the format of RFC 3339."}
        plausible: {type: boolean, description: The time can be right.}
    Founding:
      type: object
      description: "With `bootstrap_expect`, the progress of the devices that create the cluster."
      properties:
        expect: {type: integer, format: int64, description: The number of devices that are expected.}
        heard: {type: array, items: {$ref: "#/components/schemas/Founder"}, nullable: true, description: "This device, and those that it has heard."}
        cluster_id: {type: string, description: The ID that they have agreed on.}
        agreed: {type: array, items: {$ref: "#/components/schemas/Founder"}, description: The devices that they have agreed on.}
    Founder:
      type: object
      properties:
        id: {type: string, description: The ID of the device.}
        name: {type: string, description: Its name.}
