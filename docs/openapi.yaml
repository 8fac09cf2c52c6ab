openapi: 3.0.3
info:
  title: edgeraft
  version: "1"
  license: {name: Apache-2.0}
  description: |
    The calls for programs, on the Unix socket /run/edgeraft/edgeraft.sock. Every device accepts every call.
    reference/routes.md and reference/object-rules.md have the rules that span several calls, and the administrators' calls.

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

  /v1/watch:
    get:
      operationId: watch
      summary: Stream changes and commands
      description: >-
        To resume, give `cluster`, and as `from` the index after that of the last line that has no `more` and is neither `present` nor
        `no_leader`. After `compacted` or `unknown_position`, begin anew with `current`.
      parameters:
        - $ref: "#/components/parameters/prefix"
        - name: from
          in: query
          description: The first index. Without it, only new changes come.
          schema: {type: integer, format: int64}
        - name: cluster
          in: query
          description: The ID of the cluster to which `from` belongs.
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
          description: Only commands, from the newest 1 MiB of them. Not with `prefix` or `current`.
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
        - name: attempts
          in: query
          description: The number of failures after which the job is set aside. 5 by default.
          schema: {type: integer, minimum: 1, maximum: 1000}
        - name: outbox
          in: query
          description: Without a quorum, keep the job on this device and forward it later. See programs/outbox.md.
          schema: {type: boolean}
        - name: after
          in: query
          description: The job does not begin earlier. Time without a quorum does not count.
          schema: {$ref: "#/components/schemas/Duration"}
        - name: within
          in: query
          description: The job is set aside unless it is known to begin within this time, counted from the end of `after`.
          schema: {$ref: "#/components/schemas/Duration"}
        - name: uptime
          in: query
          description: The device's CLOCK_BOOTTIME at the first try. The deadline then includes the time that the put itself has taken.
          schema: {$ref: "#/components/schemas/Duration"}
        - name: ordered
          in: query
          description: Later jobs wait until this one is done or set aside.
          schema: {type: boolean}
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
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The job, or no field if none came.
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
          description: All jobs in this state.
          schema: {$ref: "#/components/schemas/JobState"}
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
      description: How long to wait for the cluster.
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
        - 409: `old_member`, `ran_lately`, `state_differs`, `unknown_position`, `upgrade_needed`, `wrong_version`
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
    Lock:
      type: object
      required: [name, state, since_ms]
      properties:
        name: {type: string}
        state: {type: string, description: "One of held, free, stopped and unknown."}
        since_ms: {type: integer, format: int64}
        owner: {type: string, description: The ID of the holder's device.}
        owner_name: {type: string}
        token: {type: integer, format: int64, description: The fencing token.}
        ttl_ms: {type: integer, format: int64}
        lease_ms: {type: integer, format: int64, description: "A short lease, which replaces the TTL for the holder."}
        no_lease: {type: string, description: Why there is no short lease.}
        address: {type: string}
        successor: {type: string, description: The device to which the holder should hand over.}
        pin: {type: integer, format: int64}
        lost_by: {type: string}
        waiting: {type: array, items: {type: string}}
    Locks:
      type: object
      required: [locks]
      properties:
        locks: {type: array, items: {$ref: "#/components/schemas/Lock"}}
    Queue:
      type: object
      required: [name, waiting, running, paused, failed, bytes]
      properties:
        name: {type: string}
        waiting: {type: integer, format: int64}
        running: {type: integer, format: int64}
        paused: {type: integer, format: int64}
        failed: {type: integer, format: int64}
        bytes: {type: integer, format: int64}
        full: {type: boolean, description: "It refuses jobs, or nearly does."}
        scheduled: {type: integer, format: int64}
        untracked: {type: boolean, description: Workers and ages are unknown until all members are upgraded.}
        workers: {type: integer, format: int64}
        oldest_ms: {type: integer, format: int64, description: "The age of the oldest job that is waiting, running or paused."}
        still_ms: {type: integer, format: int64, description: "For so long there have been such jobs, and no present worker has got or ended one."}
        running_ms: {type: integer, format: int64, description: The longest time for which a worker has had its present job.}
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
        attempts: {type: integer, format: int64, description: How often it was handed out.}
        receipt: {type: integer, format: int64, description: Names this attempt. Only /take gives it.}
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
    JobCount:
      type: object
      required: [count]
      properties:
        count: {type: integer, format: int64}
    Object:
      type: object
      required: [name, lineage, number, version, checkpoint, checkpoint_bytes, command_bytes, limit_bytes]
      properties:
        name: {type: string}
        lineage: {type: string, description: "It changes with a delete, a restore and a recovery."}
        number: {type: integer, format: int64, description: Of the newest command.}
        version: {type: integer, format: int64}
        checkpoint: {type: integer, format: int64, description: The number of the last command in it.}
        checkpoint_bytes: {type: integer, format: int64}
        command_bytes: {type: integer, format: int64}
        limit_bytes: {type: integer, format: int64}
        differing: {type: array, items: {type: string}}
        encoding: {type: string}
        stopped: {type: array, items: {$ref: "#/components/schemas/ObjectReport"}}
        unsure: {type: array, items: {$ref: "#/components/schemas/ObjectReport"}}
    ObjectReport:
      type: object
      required: [device, reason]
      properties:
        device: {type: string}
        reason: {type: string}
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
      description: reference/status.md lists the other fields.
      additionalProperties: true
      required: [answer, findings, version, uptime_ms, node, cluster, members, locks]
      properties:
        grant: {type: string, description: Only at a limited socket. The fields that it may not show are empty or 0.}
        answer: {$ref: "#/components/schemas/Answer"}
        findings: {type: array, items: {$ref: "#/components/schemas/Finding"}}
        version: {type: string}
        uptime_ms: {type: integer, format: int64}
        node: {$ref: "#/components/schemas/Node"}
        cluster: {$ref: "#/components/schemas/Cluster"}
        members: {type: array, items: {type: object, additionalProperties: true}}
        locks: {type: array, items: {$ref: "#/components/schemas/Lock"}}
        objects: {type: array, items: {$ref: "#/components/schemas/Object"}}
        queues: {type: array, items: {$ref: "#/components/schemas/Queue"}}
    Answer:
      type: object
      required: [level, text]
      properties:
        level: {type: string, description: "One of fine, wait, new, look and down; empty at a limited socket."}
        text: {type: string}
        detail: {type: string}
    Finding:
      type: object
      description: reference/status.md lists the other fields.
      additionalProperties: true
      required: [code, level, text]
      properties:
        code: {type: string}
        level: {type: string}
        device: {type: string}
        service: {type: string}
        text: {type: string}
        detail: {type: string}
        next: {type: string, description: The command to type.}
    Node:
      type: object
      description: reference/status.md lists the other fields.
      additionalProperties: true
      required: [id, name, state, role, term, applied]
      properties:
        id: {type: string}
        name: {type: string}
        state: {type: string}
        role: {type: string}
        term: {type: integer, format: int64}
        applied: {type: integer, format: int64}
    Cluster:
      type: object
      description: reference/status.md lists the other fields.
      additionalProperties: true
      required: [name]
      properties:
        name: {type: string}
        id: {type: string}
        leader: {type: string}
        leader_name: {type: string}
        leader_contact_ms: {type: integer, format: int64}
        heartbeat_ms: {type: integer, format: int64}
