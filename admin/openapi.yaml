openapi: 3.1.0
info:
  title: Turnout admin API
  version: v1
  license:
    name: Apache-2.0
    identifier: Apache-2.0
  description: |
    Manage links and monitor nodes.

    **Responses.** The header `Turnout-Index` is the Raft index that a response reflects at least.
    Reads are local by default. With `min_index=N`, a read waits up to 5 s until this node has
    applied N; with `consistent=true`, it sees every write that was confirmed before it. To read
    your own write on another node, pass the write's `Turnout-Index` as `min_index`.

    **Writes** are answered within 5 s, once the responding node has applied them. 503
    `outcome-unknown` means that the write may or may not have happened: read before you repeat it.
    503 `no-leader` means that nothing was changed; `Retry-After` says when to retry. To retry
    safely, use `Idempotency-Key` on `POST /v1/links`, and `If-Match` or `If-None-Match` on calls
    that accept them. All other calls ignore `Idempotency-Key`.

    **Any node accepts any call.** Calls that need the leader are forwarded to it, once, with the
    caller already authenticated; bodies are streamed. `Turnout-Served-By` names the node that did
    the work, also for calls on another node with `node=ID`. Calls on all nodes list those that
    didn't respond in time in `missing_nodes`, or before a stream of lines in the header
    `Turnout-Missing-Nodes`. A call that a replica forwards gets a 403 `forbidden` if it could grant
    rights: anything but GET and HEAD below `/v1/tokens`, `/v1/cluster`, `/v1/restore` and
    `/v1/click-keys`. Send those to a voter.

    **Errors** are RFC 9457 `application/problem+json`. Their `type` is stable; `detail` is for
    people and may change. Unknown fields and query parameters are rejected, and so are compressed
    bodies, and bodies for calls that don't take one.

    **Rejected uploads** are answered immediately. Some clients read the response only after sending
    everything, so the node keeps reading for up to 2 minutes or 1 GiB, unless nothing arrives for
    5 s. Then it closes the connection. It does this for up to 32 callers without a valid token at a
    time.

    **Slugs** can be any text. The path after `/v1/links/` is the slug, percent-encoded once; its
    slashes can be sent as they are or as `%2F`. The root's slug is `/`, so its path is
    `/v1/links/%2F`. Paths aren't normalized: `//` and `..` are taken literally, and rejected,
    because no slug contains them.

    **HEAD** works wherever GET does.

    **Invalid HTTP** is answered by the HTTP server below this API, in plain text, without
    `Turnout-Index` and before any token is checked: 400 for a request that can't be parsed (an
    invalid escape such as `%zz` in the path, no `Host`), 431 for headers over about 20 KiB, 417 for
    an unknown `Expect`, 501 for an unknown `Transfer-Encoding`, 505 for an unknown version. Headers
    that don't arrive within 10 s get no response.
servers:
  - url: /
security:
  - token: []
tags:
  - name: links
  - name: files
    description: Many links at once
  - name: changes
    description: History and undo
  - name: settings
  - name: tokens
  - name: bans
  - name: cluster
  - name: clicks
  - name: node

paths:
  /v1/links:
    get:
      tags: [links]
      operationId: listLinks
      summary: List, search and count links
      description: |
        Scope `links:read`. A page can hold fewer links than requested, or even none, and still have
        a next one. A link that exists throughout is listed once, even while others are written.

        With `sort`, `count` or `slug`, every page but the last is full. To sort by time or to count,
        the node reads all links of the domain and prefix for each page, so ask for `count` only once.
        To sort by clicks, use `GET /v1/reports?by=link`.
      parameters:
        - {name: sort, in: query, description: '`name` sorts by domain, match and slug, and is the default. With `edited`, a link that is written between two requests moves to the first page', schema: {type: string, enum: [name, newest, edited]}}
        - {name: count, in: query, description: Adds `total`, schema: {type: boolean, default: false}}
        - {name: slug, in: query, description: 'Only links with one of these slugs; can''t be combined with `prefix`', schema: {type: array, maxItems: 200, items: {type: string}}}
        - {name: prefix, in: query, description: 'Start of the slug, such as go/. Only the slugs of the root, `/` and `/*`, start with a slash', schema: {type: string}}
        - {name: tag, in: query, description: Only links with this tag, schema: {type: string}}
        - {name: text, in: query, description: 'Text in the slug, a target, a tag or the note, ignoring case', schema: {type: string}}
        - {name: broken, in: query, description: 'Only links with broken targets; needs the setting `check_targets`', schema: {type: boolean, default: false}}
        - {name: domain, in: query, description: 'The links'' domain; absent or empty means all (of one link, it means `*`)', schema: {type: string}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {name: at, in: query, description: 'The state at this time, such as 2026-11-20T15:00:00Z, or this long ago, such as 90m or 7d; as far back as changes are kept', schema: {type: string}}
        - {name: cursor, in: query, description: The next_cursor of the previous page, schema: {type: string}}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200':
          description: A page
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [links, next_cursor]
                properties:
                  links: {type: array, items: {$ref: '#/components/schemas/Link'}}
                  next_cursor: {type: [string, 'null'], description: null on the last page}
                  total: {type: integer, minimum: 0, description: 'Number of links on all pages; only with `count`'}
        default: {$ref: '#/components/responses/Problem'}
    post:
      tags: [links]
      operationId: createLink
      summary: Create a link, with a random slug if it has none
      description: |
        Scope `links:write`. Without a slug, an exact link gets one of 8 unambiguous characters;
        prefix and regex links need a slug. Repeating a request with the same `Idempotency-Key` and
        body within 24 hours returns the first response and creates nothing; a different body gets a
        422. Only this call uses the header.
      parameters:
        - {$ref: '#/components/parameters/wait'}
        - name: Idempotency-Key
          in: header
          schema: {type: string, maxLength: 255}
      requestBody: {$ref: '#/components/requestBodies/Link'}
      responses:
        '201': {$ref: '#/components/responses/LinkCreated'}
        '409': {$ref: '#/components/responses/Problem'}
        '422': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/links/{slug}:
    parameters:
      - name: slug
        in: path
        required: true
        description: The rest of the path, decoded once
        schema: {type: string, minLength: 1}
      - name: domain
        in: query
        description: The link's domain; absent or empty means `*` (in lists and exports, it means all)
        schema: {type: string, default: '*'}
      - name: match
        in: query
        description: The link's match; absent means exact, or prefix for a slug that ends in `/*`
        schema: {$ref: '#/components/schemas/Match'}
    get:
      tags: [links]
      operationId: getLink
      summary: Show a link
      description: Scope `links:read`. `If-None-Match` with the revision answers 304.
      parameters:
        - {name: at, in: query, description: 'The state at this time, such as 2026-11-20T15:00:00Z, or this long ago, such as 90m or 7d; as far back as changes are kept', schema: {type: string}}
        - {$ref: '#/components/parameters/If-None-Match'}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200': {$ref: '#/components/responses/Link'}
        '304': {$ref: '#/components/responses/NotModified'}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    put:
      tags: [links]
      operationId: putLink
      summary: Create or replace a link
      description: |
        Scope `links:write`. Parts of the key that the body leaves out come from the URL; any others
        must match it. Conditions are checked when the write is applied, so only one of two
        concurrent writers succeeds.
      parameters:
        - {$ref: '#/components/parameters/wait'}
        - {$ref: '#/components/parameters/If-Match'}
        - {$ref: '#/components/parameters/If-None-Match'}
      requestBody: {$ref: '#/components/requestBodies/Link'}
      responses:
        '200': {$ref: '#/components/responses/Link'}
        '201': {$ref: '#/components/responses/LinkCreated'}
        '412': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    patch:
      tags: [links]
      operationId: patchLink
      summary: Change some fields of a link
      description: |
        Scope `links:write`. A merge patch (RFC 7396): fields in the body replace the link's, null
        resets a field to its default, and lists are replaced entirely. The key can't be changed.
        Without `If-Match`, the patch is retried if the link changes in the meantime.
      parameters:
        - {$ref: '#/components/parameters/wait'}
        - {$ref: '#/components/parameters/If-Match'}
        - {$ref: '#/components/parameters/If-None-Match'}
      requestBody:
        required: true
        content:
          application/merge-patch+json:
            example: {target: 'https://store.example/autumn'}
            schema: {$ref: '#/components/schemas/LinkInput'}
          application/json: {schema: {$ref: '#/components/schemas/LinkInput'}}
      responses:
        '200': {$ref: '#/components/responses/Link'}
        '404': {$ref: '#/components/responses/Problem'}
        '412': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      tags: [links]
      operationId: deleteLink
      summary: Delete a link
      description: Scope `links:write`.
      parameters:
        - {$ref: '#/components/parameters/wait'}
        - {$ref: '#/components/parameters/If-Match'}
      responses:
        '204': {$ref: '#/components/responses/Gone'}
        '404': {$ref: '#/components/responses/Problem'}
        '412': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/links/{slug}/rename:
    parameters:
      - name: slug
        in: path
        required: true
        description: All of the path up to /rename, decoded once
        schema: {type: string, minLength: 1}
      - name: domain
        in: query
        description: The link's domain; absent or empty means `*`
        schema: {type: string, default: '*'}
      - name: match
        in: query
        description: The link's match; absent means exact, or prefix for a slug that ends in `/*`
        schema: {$ref: '#/components/schemas/Match'}
    post:
      tags: [links]
      operationId: renameLink
      summary: Rename a link
      description: |
        Scope `links:write`. The link keeps its number, and therefore its stats, its click IDs and
        the rest of its `max_clicks`. With `keep_old`, the old slug keeps working, as a new link
        that differs only in its number. 409 `exists` if the slug is taken, `upgrade-pending` while
        a node runs a version that doesn't support this.
      parameters:
        - {$ref: '#/components/parameters/wait'}
        - {$ref: '#/components/parameters/If-Match'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [slug]
              properties:
                slug: {type: string, description: 'The new slug, of the same match', minLength: 1, maxLength: 512}
                keep_old: {type: boolean, default: false, description: 'Not for a link with `max_clicks`, since each of the two links would allow that many'}
      responses:
        '200': {$ref: '#/components/responses/Link'}
        '404': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        '412': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/links/{slug}/restore:
    parameters:
      - name: slug
        in: path
        required: true
        description: All of the path up to /restore, decoded once
        schema: {type: string, minLength: 1}
      - name: domain
        in: query
        description: The link's domain; absent or empty means `*`
        schema: {type: string, default: '*'}
      - name: match
        in: query
        description: The link's match; absent means exact, or prefix for a slug that ends in `/*`
        schema: {$ref: '#/components/schemas/Match'}
    post:
      tags: [changes]
      operationId: restoreLink
      summary: Restore a deleted link
      description: |
        Scope `links:write`. The link is restored with its number, and therefore its stats and click
        IDs. Its `max_clicks` count from zero. 409 `exists` if another link now has its key.
      parameters:
        - {$ref: '#/components/parameters/wait'}
      responses:
        '201': {$ref: '#/components/responses/LinkCreated'}
        '404': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/bulk/links:
    post:
      tags: [links]
      operationId: editLinks
      summary: Change or delete many links at once
      description: |
        Scope `links:write`. All links change at the same moment for all visitors, as one change that
        `POST /v1/changes/{id}/undo` reverts. If a link would become invalid, or a listed link is missing
        or has another revision, nothing is changed: 422 `rejected-links`. A dry run lists such links in
        `errors` instead.

        A concurrent write is never overwritten. Up to about 1,500 links are edited at once, and start
        over if one of them is written meanwhile. More take as long as an import that replaces all links
        of their domain, and links that are written meanwhile are `skipped`.
      parameters:
        - {name: dry_run, in: query, description: 'Change nothing, and list the differences', schema: {type: boolean, default: false}}
        - {$ref: '#/components/parameters/wait'}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/BulkEdit'}
            example: {search: {tag: summer}, replace: {find: /summer-sale, with: /autumn-sale}}
      responses:
        '200':
          description: What was done, or would be done
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json: {schema: {$ref: '#/components/schemas/BulkResult'}}
        '412': {$ref: '#/components/responses/Problem'}
        '422': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/tags:
    get:
      tags: [links]
      operationId: listTags
      summary: List the tags in use, with the most used first
      description: Scope `links:read`. The node reads all links for this, and counts up to 100,000 different tags.
      parameters:
        - {name: text, in: query, description: 'Only tags that contain this text, ignoring case', schema: {type: string}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200':
          description: The tags
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [tags, truncated]
                properties:
                  tags:
                    type: array
                    items:
                      type: object
                      additionalProperties: false
                      required: [tag, links]
                      properties:
                        tag: {type: string}
                        links: {type: integer, minimum: 1, description: Number of links with the tag}
                  truncated: {type: boolean, description: Whether there are more tags}
        default: {$ref: '#/components/responses/Problem'}

  /v1/changes:
    get:
      tags: [changes]
      operationId: listChanges
      summary: Show who changed what, newest first
      description: |
        Scope `links:read`; addresses, and changes of anything but links, settings and domains, require `admin`.
        A page can hold fewer changes than requested, or even none, and still have a next one.
      parameters:
        - {name: slug, in: query, description: Only changes of this link, schema: {type: string}}
        - {name: domain, in: query, description: The link's domain; absent or empty means `*`, schema: {type: string}}
        - {name: match, in: query, description: The link's match, schema: {$ref: '#/components/schemas/Match'}}
        - {name: by, in: query, description: Only changes by this name, schema: {type: string}}
        - {name: how, in: query, schema: {type: string, enum: [call, import, console, bulk]}}
        - {name: what, in: query, description: 'Only changes with one of these values of `what`, separated by commas, such as `credit,payment`. `link` includes `links`', schema: {type: string}}
        - {name: since, in: query, description: 'A time, or how long ago, such as 90m or 7d', schema: {type: string}}
        - {name: until, in: query, description: The same for the end, schema: {type: string}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {name: cursor, in: query, description: The next_cursor of the previous page, schema: {type: string}}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200':
          description: A page
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [changes, next_cursor]
                properties:
                  changes: {type: array, items: {$ref: '#/components/schemas/Change'}}
                  next_cursor: {type: [string, 'null'], description: null on the last page}
        default: {$ref: '#/components/responses/Problem'}

  /v1/changes/{id}/undo:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
    post:
      tags: [changes]
      operationId: undoChange
      summary: Undo a change
      description: |
        Scope `links:write`; `admin` for a change of anything but links. All
        links in the change are restored at the same moment for all visitors. Those that have
        changed again since are listed and skipped, unless `force=true`. An undo is a change, so you
        can undo it. 409 `undone` if the change was already undone and there is no `force`,
        `no-history` while the cluster doesn't keep changes yet, and `irreversible` for a credit, review, sale,
        payment or backup.

        Imports of conversions and costs are undone in batches; after an error, repeat the call.
        Conversions that a postback has reported since are skipped, and so are the costs of days
        that were imported again.
      parameters:
        - {$ref: '#/components/parameters/wait'}
        - {name: dry_run, in: query, description: Only show what would happen, schema: {type: boolean, default: false}}
        - {name: force, in: query, description: "Also undo links, conversions and costs that have changed again since", schema: {type: boolean, default: false}}
      responses:
        '200':
          description: What was done, or would be done
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json: {schema: {$ref: '#/components/schemas/Undone'}}
        '404': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/import:
    post:
      tags: [files]
      operationId: importLinks
      summary: Import links from a file, merging or replacing
      description: |
        Scope `links:write`. The body can have any size, and a line 256 KiB. Links that already
        match the file keep their revision. A node runs one import or restore at a time; another
        waits 2 s and then gets a 409 `busy`. A client that sends nothing for 20 s is therefore
        disconnected, and its body counts as truncated.

        **`mode=merge`** applies the file as it arrives. In a new link, fields that a line leaves
        out get their defaults; for existing links, see `absent`. Invalid lines are rejected and the
        others applied; suspicious ones are applied too, and listed under `warnings`. If several
        lines have the same key, they are applied in order and the link is counted once (if it is
        among the first 1,048,576 different keys). A truncated body gets a 400 `incomplete-body`,
        whose `import` says what was applied.

        With **`strict=true`**, the entire body is saved to a file and checked first. A single
        invalid line or warning means that nothing is applied: 422 `rejected-lines`. (One warning
        doesn't prevent this: that regex links have equal priorities, so that the one created first
        is tried first, whatever the file's order. If others fill the domain with regex links while
        the file is applied, those that still fit stay: 409 `too-many-regexes`.) A body over 8 GiB
        gets a 413, and 507 `no-space` means that less than 128 MiB would stay free.

        **`mode=replace`** makes the links in scope exactly match the file. The scope is all links,
        or with `domain` and `prefix`, those of that domain that only answer paths with that prefix.
        For exact and prefix links, the slug decides. A regex link is in scope if its expression
        proves it: it is anchored at the start of the path, and every alternative spells out the
        prefix, in the same case. So a replacement with a `prefix` neither deletes nor accepts
        expressions that other paths may need.

        The new links are staged beside the current ones, and replace them at a single Raft index,
        so that no visitor sees half of them. A replacement is always strict, and also rejects lines
        out of scope and repeated keys (identical rows of a table count once, among its first
        1,048,576 keys). If the body is truncated, the client disconnects, or there is any error except `outcome-unknown`, all links
        stay as they are. If a link in scope was written since the import began, the response is a
        409 `newer-links`, unless `overwrite_newer=true`. A cluster runs one replacement at a time.

        **Settings.** Files of other systems may need settings of their domain: what `default`
        stands for, whether case matters, where the slug is. The import changes only those settings
        of that domain, even if it is `*`: the cluster's settings, which other domains inherit, stay
        the same. It lists them under `settings`. If the domain already has them, nothing is
        written; otherwise you need a token with the scope `admin`, or the response is a 403
        `forbidden`. If `case` must be exact, or `slug_from` last_segment, the domain gets its own
        setting, even if the cluster currently has the same. A merge changes settings right before
        it writes the first links that come after them in the file; a strict merge, once all lines
        are known to be valid. Settings whose write has an unknown outcome are listed with
        `outcome_unknown`. A replacement changes settings and links at the same index; if settings
        that it needs were written in the meantime, the response is a 409 `newer-settings`, and
        nothing is changed. There is a warning if a new `case` or `slug_from` could hide other links
        of the domain from visitors.

        A replacement with an `nginx-map` that has no `default`, or one that leads nowhere, removes
        the domain's default target (for `*`, also the cluster's) and lists it under `cleared`.
        Other formats can't contain a default target. Replacements with those leave it as it is, and
        so does a merge.

        **Formats.** Text can be UTF-8, UTF-16 or Windows-1252.

        - `ndjson`: one link object per line.
        - `csv`: a table with a row of column names: fields of a link, or the names that other
          shorteners use. `slug` and `target` are required, and an empty cell is the default. Cells
          can be separated by commas, semicolons, tabs or pipes. Unknown columns are skipped, with a
          notice that suggests a field if there is a similar one. Text that a spreadsheet would
          change has an apostrophe in front. `xlsx` is the same as an Excel workbook.
        - `nginx-map`: a map block of nginx, alone or in a configuration, or just its entries.
          `include` is rejected, because it would read files on this machine. All lines are rejected
          (422 `rejected-lines`) if the file uses the map for something else: in a `return` or
          `rewrite` with another `status` or `query` than the parameters say, for another path, or
          as a part of what it sends, or in a `set` that passes its value on. This also applies to a
          merge, but if the file has more than about ten thousand links, the first ones may already
          have been written.
        - `workers-kv`: the JSON array that `wrangler kv bulk put` takes. An `expiration_ttl` below
          60 is rejected, as by the service; an `expiration` in the past makes an expired link.
        - `haproxy-map`: a map file of HAProxy.
        - `cloudflare-bulk`: the CSV of Cloudflare's bulk redirects.

        These can only be imported:

        - `nginx`: an entire configuration. Each server gets the links that it would answer,
          including those of maps that its locations return.
        - `nginx-server`: only the redirects in its server blocks.
        - `htaccess`: Apache's redirects.
        - `rewrite-map`: a text file for Apache's RewriteMap.
        - `redirects-file`: the `_redirects` of Netlify and Cloudflare Pages.
        - `netlify-toml`, `vercel`, `nextjs` and `firebase`: the redirects in a `netlify.toml`,
          `vercel.json`, `next.config.js` or `firebase.json` of up to 4 MiB.
        - `sink` and `redirection`: exports of the shorteners with these names. Those of others are
          `csv`.

        Lines that can't be converted faithfully are rejected, and so are links that redirect to
        themselves, in every format.
      parameters:
        - {$ref: '#/components/parameters/wait'}
        - name: format
          in: query
          description: '`auto` detects the format from the content and the file name in Content-Disposition, and the response names it. If formats with different redirects fit, the response is a 400 `bad-file` that lists them. If absent, the Content-Type decides between ndjson and csv, and anything else means `auto`'
          schema: {$ref: '#/components/schemas/Format'}
        - {name: Content-Disposition, in: header, description: 'The name of the file for `format=auto`, as in `attachment; filename="_redirects"`', schema: {type: string}}
        - {name: mode, in: query, schema: {type: string, enum: [merge, replace], default: merge}}
        - {name: dry_run, in: query, description: 'Only count what would change. A merge is counted exactly for up to 1,048,576 different keys; beyond that, several lines with the same key count separately. A replacement is counted exactly. `differences` names the links and fields', schema: {type: boolean, default: false}}
        - {name: strict, in: query, description: Always on for a replacement, schema: {type: boolean, default: false}}
        - {name: allow_empty, in: query, description: 'mode=replace: allow an empty new set, which is otherwise a 422 `empty-set`', schema: {type: boolean, default: false}}
        - {name: overwrite_newer, in: query, description: 'mode=replace: also replace links written since the import began', schema: {type: boolean, default: false}}
        - {name: domain, in: query, description: 'Domain of links that don''t specify one. mode=replace: also the scope', schema: {type: string}}
        - {name: prefix, in: query, description: 'ndjson and csv: added in front of every slug; regex links are rejected. With mode=replace, it is only the scope, and the slugs in the file must already start with it. workers-kv: added in front of every slug. nginx-map, haproxy-map and cloudflare-bulk: what all paths in the file start with, such as go/. mode=replace: also the scope, in every domain unless `domain` names one', schema: {type: string, maxLength: 512}}
        - {name: status, in: query, description: Status of links that don't specify one, schema: {$ref: '#/components/schemas/RedirectStatus'}}
        - {name: column, in: query, description: 'Tables: a field of a link and the name of its column in the file, as slug=Keyword, or its position, as slug=#1; repeatable', schema: {type: array, items: {type: string}}}
        - {name: skip_column, in: query, description: 'Tables: the name of a column that is not read; repeatable. Columns with which other systems restrict a link, such as `password`, are checked anyway', schema: {type: array, items: {type: string}}}
        - {name: absent, in: query, description: 'What a merge does with fields of existing links that the file can''t or doesn''t set: those without a column in a table, a key in an object, or a counterpart in another system. By default, `auto` and `xlsx` keep them, and other formats reset them', schema: {type: string, enum: [keep, reset]}}
        - {$ref: '#/components/parameters/file_query'}
        - {$ref: '#/components/parameters/file_source'}
        - {name: map, in: query, description: 'nginx-map: the variable of the map block to read, if the file has several', schema: {type: string}}
        - {name: scheme, in: query, description: 'Scheme for targets that are only a path, together with `domain`; in an nginx-map, also the value of $scheme in such targets. If absent, such targets are rejected', schema: {type: string, enum: [http, https]}}
        - {$ref: '#/components/parameters/file_type'}
        - {name: key_prefix, in: query, description: 'workers-kv: prefix of the keys, which slugs don''t include; other keys are skipped', schema: {type: string}}
        - {$ref: '#/components/parameters/file_value'}
        - {name: as_of, in: query, description: 'workers-kv: time of the upload, from which expiration_ttl counts, as an RFC 3339 time or Unix seconds; absent means now', schema: {type: string}}
        - {$ref: '#/components/parameters/file_slug_from'}
        - {$ref: '#/components/parameters/file_case'}
      requestBody:
        content:
          application/x-ndjson: {schema: {type: string}}
          text/csv: {schema: {type: string}}
          text/plain: {schema: {type: string}}
          application/json: {}
          application/octet-stream: {schema: {type: string}}
      responses:
        '200':
          description: The entire file was read
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json: {schema: {$ref: '#/components/schemas/ImportResult'}}
        '400': {$ref: '#/components/responses/Problem'}
        '403': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        '413': {$ref: '#/components/responses/Problem'}
        '422': {$ref: '#/components/responses/Problem'}
        '507': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/import/conversions:
    post:
      tags: [clicks]
      operationId: importConversions
      summary: Import leads and sales from a network's report
      description: |
        Scope `manage`. The body is CSV or an Excel workbook. Columns can have the names that
        networks use in postbacks. A row needs a click ID, or an order number that was reported
        before. Known conversions are counted under `duplicates`, so you can safely send a file
        again, even after an error. The items and corrections of an order add up, and a missing
        column leaves that field of a known conversion as it is. Invalid rows are rejected, and the others are booked.
        A file that could be misread gets a 400 `bad-file`, which names the parameter that resolves it.
      parameters:
        - {name: dry_run, in: query, description: Show what would happen without booking anything, schema: {type: boolean, default: false}}
        - {name: mapping, in: query, description: 'Name of a saved mapping to use; the other parameters take precedence over it', schema: {type: string}}
        - {name: save_mapping, in: query, description: 'Save the mapping under this name after the import, unless it is a dry run', schema: {type: string}}
        - {name: only_new, in: query, description: 'Skip known conversions, and count them under `duplicates`', schema: {type: boolean, default: false}}
        - {name: column, in: query, description: 'A field and the name of its column, as txid=Order: click_id, txid, status, payout, currency or item. Repeatable', schema: {type: array, items: {type: string}}}
        - {name: lead_status, in: query, description: 'Words in the file for pending sales, separated by commas. Repeatable', schema: {type: array, items: {type: string}}}
        - {name: sale_status, in: query, description: Likewise for approved sales, schema: {type: array, items: {type: string}}}
        - {name: rejected_status, in: query, description: Likewise for declined or reversed sales, schema: {type: array, items: {type: string}}}
        - {name: ignore_status, in: query, description: Likewise for rows that are not to be imported, schema: {type: array, items: {type: string}}}
        - {$ref: '#/components/parameters/skip_column'}
        - {name: currency, in: query, description: 'Currency if the file has none, or only a sign such as $; by default `conversions.default_currency` of the settings', schema: {type: string}}
        - {$ref: '#/components/parameters/decimal'}
        - {$ref: '#/components/parameters/total_label'}
        - {$ref: '#/components/parameters/ignore_totals'}
      requestBody:
        content:
          text/csv: {schema: {type: string}}
          application/octet-stream: {schema: {type: string}}
      responses:
        '200':
          description: The entire file was read
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [booked, changed, duplicates, ignored, rejected, errors, notices]
                properties:
                  booked: {type: integer}
                  changed: {type: integer, description: 'Rows of known conversions that changed'}
                  change: {type: string, description: 'ID of the import in `GET /v1/changes`; absent if nothing changed, or if no history is kept'}
                  duplicates: {type: integer}
                  ignored: {type: integer}
                  rejected: {type: integer}
                  errors: {$ref: '#/components/schemas/LineErrors'}
                  notices: {$ref: '#/components/schemas/Notices'}
                  columns: {$ref: '#/components/schemas/TableColumns'}
                  skipped_columns: {$ref: '#/components/schemas/SkippedColumns'}
                  totals: {$ref: '#/components/schemas/TableTotals'}
        '400': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/import/costs:
    post:
      tags: [clicks]
      operationId: importCosts
      summary: Import click costs from an ad platform's report
      description: |
        Scope `manage`. The body is CSV or an Excel workbook. A row needs a day, an amount, and what
        identifies the clicks: `link`, utm parameters or sub-IDs. Columns can have the names that ad
        platforms use. Rows for the same day and clicks add up, and a negative sum is a credit. The
        file replaces the costs of its source for its days. Without the parameter `source`,
        it is inferred from earlier imports, and the file gets a 400 if that is inconclusive.
        A row with a `click_id` needs no day, and counts for
        all clicks of that day on the same link with the same parameters. `GET /v1/reports` spreads
        costs over the clicks. Invalid rows are rejected, and the others are booked.
        A file that could be misread gets a 400 `bad-file`, which names the parameter that resolves it.
      parameters:
        - {name: dry_run, in: query, description: Show what would happen without booking anything, schema: {type: boolean, default: false}}
        - {name: mapping, in: query, description: 'Name of a saved mapping to use; the other parameters take precedence over it', schema: {type: string}}
        - {name: save_mapping, in: query, description: 'Save the mapping under this name after the import, unless it is a dry run', schema: {type: string}}
        - {name: source, in: query, description: 'Name of the ad account, whose costs for the days in the file are replaced', schema: {type: string, maxLength: 255}}
        - {name: remove, in: query, description: 'Remove the costs that the file has rows for; counted under `changed`', schema: {type: boolean, default: false}}
        - {name: tz, in: query, description: 'Time zone in which days begin for the ad account, such as Europe/Berlin', schema: {type: string, default: UTC}}
        - {name: filter, in: query, description: 'Conditions that all clicks in the file meet, as in `utm_source:google`', schema: {type: string}}
        - {name: dates, in: query, description: 'How to read dates such as 3/4/2026 if no row settles it', schema: {type: string, enum: [day-first, month-first]}}
        - {name: column, in: query, description: 'What a column is and its name, as campaign=Kampagne: day, cost, currency, click_id, link, campaign, sub1 and so on. Repeatable', schema: {type: array, items: {type: string}}}
        - {$ref: '#/components/parameters/skip_column'}
        - {name: currency, in: query, description: 'Currency if the file has none, or only a sign such as $; by default `conversions.default_currency` of the settings', schema: {type: string}}
        - {$ref: '#/components/parameters/decimal'}
        - {$ref: '#/components/parameters/total_label'}
        - {$ref: '#/components/parameters/ignore_totals'}
      requestBody:
        content:
          text/csv: {schema: {type: string}}
          application/octet-stream: {schema: {type: string}}
      responses:
        '200':
          description: The entire file was read
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema: &dailyImportResult
                type: object
                additionalProperties: false
                required: [booked, changed, duplicates, ignored, rejected, errors, notices, sums]
                properties:
                  booked: {type: integer, description: Rows}
                  changed: {type: integer, description: Rows that changed}
                  change: {type: string, description: 'ID of the import in `GET /v1/changes`; absent if nothing changed, or if no history is kept'}
                  source: {type: string, description: 'Name of the source, as given or generated'}
                  removed: {type: integer, description: 'Earlier costs or earnings of the source that were removed because the file has no rows for them; absent if none'}
                  duplicates: {type: integer}
                  ignored: {type: integer}
                  rejected: {type: integer}
                  errors: {$ref: '#/components/schemas/LineErrors'}
                  notices: {$ref: '#/components/schemas/Notices'}
                  columns: {$ref: '#/components/schemas/TableColumns'}
                  skipped_columns: {$ref: '#/components/schemas/SkippedColumns'}
                  totals: {$ref: '#/components/schemas/TableTotals'}
                  sums: {type: object, description: 'Total costs or earnings in the file, by currency', additionalProperties: {type: string}}
        '400': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/import/earnings:
    post:
      tags: [clicks]
      operationId: importEarnings
      summary: Import earnings from a report without click IDs
      description: |
        Scope `manage`. The body is CSV or an Excel workbook, such as Amazon's earnings report. A row needs a
        day, an amount, and a `link`, `tag` or `tracking_id`. A tracking ID belongs to what `assign` says, or
        else to the link or tag with its name. Rows for the same day add up, and rejected ones are skipped.
        The file replaces the earnings of its source from its first day to its last. Without the parameter
        `source`, it is inferred from earlier imports, and the file gets a 400 if that is inconclusive.
        `GET /v1/reports` counts earnings as revenue, but not as conversions. Invalid rows are rejected,
        and the others are booked.
        A file that could be misread gets a 400 `bad-file`, which names the parameter that resolves it.
      parameters:
        - {name: dry_run, in: query, description: Show what would happen without booking anything, schema: {type: boolean, default: false}}
        - {name: mapping, in: query, description: 'Name of a saved mapping to use; the other parameters take precedence over it', schema: {type: string}}
        - {name: save_mapping, in: query, description: 'Save the mapping under this name after the import, unless it is a dry run', schema: {type: string}}
        - {name: source, in: query, description: 'Name of the account, whose earnings for the period of the file are replaced', schema: {type: string, maxLength: 255}}
        - {name: remove, in: query, description: 'Remove the earnings that the file has rows for; counted under `changed`', schema: {type: boolean, default: false}}
        - {name: tz, in: query, description: 'Time zone in which days begin for the network, such as America/Los_Angeles', schema: {type: string, default: UTC}}
        - {name: assign, in: query, description: 'A tracking ID and its link or tag, as `blog-20=go/deal` or `blog-20=tag:books`. The ID `*` stands for all rows that have no other link or tag. Repeatable', schema: {type: array, items: {type: string}}}
        - {name: lead_status, in: query, description: 'Words in the file for pending sales, separated by commas. Repeatable', schema: {type: array, items: {type: string}}}
        - {name: sale_status, in: query, description: Likewise for approved sales, schema: {type: array, items: {type: string}}}
        - {name: rejected_status, in: query, description: Likewise for declined or reversed sales, schema: {type: array, items: {type: string}}}
        - {name: ignore_status, in: query, description: Likewise for rows that are not to be imported, schema: {type: array, items: {type: string}}}
        - {name: dates, in: query, description: 'How to read dates such as 3/4/2026 if no row settles it', schema: {type: string, enum: [day-first, month-first]}}
        - {name: column, in: query, description: 'What a column is and its name, as tracking_id=Site: day, earnings, currency, status, link, tag or tracking_id. Repeatable', schema: {type: array, items: {type: string}}}
        - {$ref: '#/components/parameters/skip_column'}
        - {name: currency, in: query, description: 'Currency if the file has none, or only a sign such as $; by default `conversions.default_currency` of the settings', schema: {type: string}}
        - {$ref: '#/components/parameters/decimal'}
        - {$ref: '#/components/parameters/total_label'}
        - {$ref: '#/components/parameters/ignore_totals'}
      requestBody:
        content:
          text/csv: {schema: {type: string}}
          application/octet-stream: {schema: {type: string}}
      responses:
        '200':
          description: The entire file was read
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema: *dailyImportResult
        '400': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/import/partners:
    post:
      tags: [clicks]
      operationId: importPartners
      summary: Create partners and their links from a spreadsheet
      description: |
        Scope `manage`. The body is CSV or an Excel workbook of at most 8 MiB. A row has a name, and a
        coupon or a destination URL or both. `Mia Berg` becomes the partner `mia-berg`, with the link
        `mia-berg`, which has that tag and passes on the click ID. If a row is invalid, nothing is
        created and the status is 422; a dry run lists all such rows. A row is invalid if other links
        already have its name as a tag. Existing links are never changed, and existing partners only get their
        row's email address, payout details and note, and a display name if they have none. So an import can be
        repeated. Unusable optional values are left out, with a notice. If no column has the names, or the values of
        a column don't fit its name, the 400 `bad-file` lists the columns in `header`.
      parameters:
        - {name: dry_run, in: query, description: Show what would happen without creating anything, schema: {type: boolean, default: false}}
        - {name: column, in: query, description: 'A field and the name of its column, as name=Handle: name, coupon, commission, target, slug, email, hold_days, note, paypal, wise, payout_method, payout_details or account_holder. Repeatable', schema: {type: array, items: {type: string}}}
        - {name: skip_column, in: query, description: Name of a column that is not to be read. Repeatable, schema: {type: array, items: {type: string}}}
        - {name: commission, in: query, description: 'Commission for the rows that have none, such as `10%` or `5.00 USD`', schema: {type: string}}
        - {name: target, in: query, description: Destination URL for the rows that have none, schema: {type: string}}
        - {name: hold_days, in: query, description: Holding period for the rows that have none, schema: {type: integer, minimum: 0, maximum: 365, default: 0}}
        - {name: query, in: query, description: What the new links do with the visitor's parameters, schema: {type: string, enum: [drop, append, override], default: drop}}
        - {name: product_links, in: query, description: 'Also create a prefix link such as `mia-berg/*` to any page of the destination''s host, for existing partners too. A Stripe payment link gets none, nor does a destination without the click ID in its query', schema: {type: boolean, default: false}}
      requestBody:
        content:
          text/csv: {schema: {type: string}}
          application/octet-stream: {schema: {type: string}}
      responses:
        '200':
          description: The partners were created, or this is a dry run
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [created, unchanged, rejected, partners, errors, notices, header]
                properties:
                  created: {type: integer, description: Rows whose partner or link is new}
                  unchanged: {type: integer, description: Rows whose partner and link already exist}
                  updated: {type: integer, description: Rows that change the details of an existing partner; absent if there are none}
                  rejected: {type: integer}
                  partners:
                    type: array
                    description: The valid rows
                    items:
                      type: object
                      additionalProperties: false
                      required: [line, name, label, email, coupons, commission, slug, target, unchanged]
                      properties:
                        line: {type: integer}
                        name: {type: string, description: Also the tag of the link}
                        label: {type: string, description: The name as the file spells it}
                        email: {type: string, description: The row's email address}
                        payout: {$ref: '#/components/schemas/PayoutDetails'}
                        note: {type: string}
                        updated: {type: boolean}
                        coupons: {type: array, items: {type: string}}
                        commission: {oneOf: [{$ref: '#/components/schemas/CommissionTerms'}, {type: 'null'}]}
                        slug: {type: string, description: Empty if the partner gets no link}
                        target: {type: string}
                        unchanged: {type: boolean}
                  errors: {$ref: '#/components/schemas/LineErrors'}
                  notices: {$ref: '#/components/schemas/Notices'}
                  gives_links: {$ref: '#/components/schemas/GivenLinks'}
                  header: {type: array, items: {type: string}, description: 'Names of all columns. Without a header row, they are `Column 1` and so on'}
                  columns: {$ref: '#/components/schemas/TableColumns'}
                  skipped_columns: {$ref: '#/components/schemas/SkippedColumns'}
        '400': {$ref: '#/components/responses/Problem'}
        '422': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/export:
    get:
      tags: [files]
      operationId: exportLinks
      summary: Export links to a file, as of a single index
      description: |
        Scope `links:read`. `Turnout-Index` is that index. Importing the file with the same
        parameters, other than `tag` and `text`, gives the same links. `ndjson` and `csv` can hold
        every link, other formats can't. If a format can't hold a link, the response is a 422
        `cannot-hold` with the first 1,000 such links and the reasons. With `skip=true`, they are
        left out and counted in `Turnout-Skipped`. `workers-kv` can't hold a link that has expired
        or will within 60 seconds, because the service doesn't accept those. An `nginx-map` without
        `prefix`, `tag` and `text` has the domain's default target as its `default`. No format
        includes other domain settings. Other systems' formats can't hold a `default_target`, nor a
        `case` or `slug_from` that differs from the other system's: these are listed and counted
        like links. A node runs four exports and backups at a time; another gets a 409 `busy`. The download is recorded in the
        history, unless the cluster can't write.
      parameters:
        - {name: format, in: query, schema: {$ref: '#/components/schemas/Format', default: ndjson}}
        - {name: domain, in: query, description: 'The links'' domain; absent or empty means all. Files that don''t name domains hold the links of one domain, by default `*`', schema: {type: string}}
        - {name: at, in: query, description: 'The state at this time, such as 2026-11-20T15:00:00Z, or this long ago, such as 90m or 7d; as far back as changes are kept', schema: {type: string}}
        - {name: prefix, in: query, description: 'What the links'' paths start with, without the leading slash; for regex links, as in a replacement', schema: {type: string, maxLength: 512}}
        - {name: tag, in: query, description: 'Only links with this tag. Don''t import such a file with `mode=replace`: that deletes the others', schema: {type: string}}
        - {name: text, in: query, description: 'Text in the slug, a target, a tag or the note, ignoring case', schema: {type: string}}
        - {name: status, in: query, description: 'nginx-map, workers-kv and haproxy-map: the status of the links, which these files don''t contain; absent means 302', schema: {$ref: '#/components/schemas/RedirectStatus'}}
        - {$ref: '#/components/parameters/file_query'}
        - {$ref: '#/components/parameters/file_source'}
        - {$ref: '#/components/parameters/file_type'}
        - {name: key_prefix, in: query, description: 'workers-kv: added in front of every key', schema: {type: string}}
        - {$ref: '#/components/parameters/file_value'}
        - {$ref: '#/components/parameters/file_slug_from'}
        - {$ref: '#/components/parameters/file_case'}
        - {name: drop_labels, in: query, description: 'Other systems'' formats: leave out tags and notes, which otherwise make a link fail', schema: {type: boolean, default: false}}
        - {name: drop_revisions, in: query, description: 'Leave out `revision`, `created_at` and `updated_at`, so that the file changes only when a link does. In `ndjson`, a link whose slug or tags an import would otherwise clean up has `"revision":0`', schema: {type: boolean, default: false}}
        - {name: skip, in: query, description: 'Other systems'' formats: leave out links that the format can''t hold', schema: {type: boolean, default: false}}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200':
          description: The file
          headers:
            Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}
            Turnout-Skipped:
              description: Number of links left out, in other systems' formats
              schema: {type: integer, minimum: 0}
          content:
            application/x-ndjson: {schema: {type: string}}
            text/csv: {schema: {type: string}}
            text/plain: {schema: {type: string}}
            application/json: {schema: {type: array, items: {type: object}}}
        '409': {$ref: '#/components/responses/Problem'}
        '422': {$ref: '#/components/responses/Problem'}
        '507': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/backup:
    get:
      tags: [files]
      operationId: backup
      summary: Back up the cluster's links, settings, domains and tokens, as of a single index
      description: |
        Scope `admin`, because the file contains secrets: targets, token hashes, and the keys that
        sign click IDs. Links can be served and written meanwhile. `Turnout-Index` is the index.
        Sales and costs are included, the click log and the nodes' certificates are not. A node runs
        four exports and backups at a time; another gets a 409 `busy`.
      parameters:
        - name: reports
          in: query
          description: |
            Also include the data of all nodes from which reports and stats are computed and sales
            are attributed. The file is then a tar archive, which is streamed, and `Turnout-Index`
            is a lower bound. If a node's data is unavailable, the archive's manifest and the
            trailer `Turnout-Warning` name the node.
          schema: {type: boolean, default: false}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200':
          description: The file, which ends with a checksum
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/octet-stream: {schema: {type: string}}
        '409': {$ref: '#/components/responses/Problem'}
        '507': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/restore:
    post:
      tags: [files]
      operationId: restore
      summary: Restore a backup to a new cluster
      description: |
        Scope `admin`. The cluster must not have links, tokens, domains, settings or conversions, or
        the response is a 409 `not-fresh`. So use the token in a node's `admin.token`. The entire
        backup is saved to a file and checked first: a truncated or damaged one gets a 400 and
        changes nothing. Then all of it appears at a single Raft index. Links keep their times;
        revisions are this cluster's. A body over 8 GiB gets a 413, and 507 `no-space` means that
        less than 128 MiB would stay free. A node runs one import or restore at a time; another
        waits 2 s and then gets a 409 `busy`. A client that sends nothing for 20 s is therefore
        disconnected.

        A backup made with `reports=true` may have any size that fits on the leader's disk. Its
        click data appears right after the rest. If that step is interrupted, send the same backup
        again.
      requestBody:
        required: true
        content:
          application/octet-stream: {schema: {type: string}}
      responses:
        '200':
          description: The backup was restored
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [links, domains, tokens, backup_index, index]
                properties:
                  links: {type: integer}
                  domains: {type: integer, description: Domains with their own settings}
                  tokens: {type: integer}
                  backup_index: {type: integer, description: 'Raft index of the backup, in the cluster it came from'}
                  index: {type: integer, description: 'Raft index of the restore, in this cluster'}
                  backup_time: {type: string, format: date-time, description: 'When the backup was taken; absent if unknown. Later payments are forgotten, so their statements are payable again'}
                  backup_time_estimated: {type: boolean, description: 'The backup is from a version that didn''t record its time, and may be more recent'}
                  resumed: {type: boolean, description: 'Only click data was left from an interrupted restore, so the counts above are 0'}
                  report_nodes: {type: array, items: {type: string}, description: The nodes whose click data was restored}
                  missing_nodes: {type: array, items: {type: string}, description: 'The nodes whose click data is not in the backup. Reports list it in `gaps`'}
        '400': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        '413': {$ref: '#/components/responses/Problem'}
        '507': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/settings:
    get:
      tags: [settings]
      operationId: getSettings
      summary: Show the cluster's settings
      description: Scope `links:read`. The revision is 0 before the first write.
      parameters:
        - {$ref: '#/components/parameters/If-None-Match'}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200': {$ref: '#/components/responses/Settings'}
        '304': {$ref: '#/components/responses/NotModified'}
        default: {$ref: '#/components/responses/Problem'}
    put:
      tags: [settings]
      operationId: putSettings
      summary: Replace the cluster's settings
      description: |
        Scope `admin`. Fields that are left out are reset to their defaults. Those that had another
        value are listed in the header `Turnout-Dropped`.

        `allowed_schemes` and `allowed_target_hosts` apply to future writes. Existing links keep
        working, and can still be changed as long as a `target` or `expired_target` that is no
        longer allowed stays the same. This also applies to imports.
      parameters:
        - {$ref: '#/components/parameters/wait'}
        - {$ref: '#/components/parameters/If-Match'}
        - {$ref: '#/components/parameters/If-None-Match'}
      requestBody:
        required: true
        content:
          application/json:
            example: {public_url: 'https://go.example.com', history_days: 90}
            schema: {$ref: '#/components/schemas/SettingsInput'}
      responses:
        '200': {$ref: '#/components/responses/Settings'}
        '412': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    patch:
      tags: [settings]
      operationId: patchSettings
      summary: Change some of the cluster's settings
      description: |
        Scope `admin`. A JSON merge patch (RFC 7396): fields that are left out keep their value, and
        null resets a field to its default. Without a condition, the patch is retried if the
        settings change in the meantime.
      parameters:
        - {$ref: '#/components/parameters/wait'}
        - {$ref: '#/components/parameters/If-Match'}
        - {$ref: '#/components/parameters/If-None-Match'}
      requestBody:
        required: true
        content:
          application/json:
            example: {public_url: 'https://go.example.com'}
            schema: {$ref: '#/components/schemas/SettingsInput'}
          application/merge-patch+json: {schema: {$ref: '#/components/schemas/SettingsInput'}}
      responses:
        '200': {$ref: '#/components/responses/Settings'}
        '412': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/domains:
    get:
      tags: [settings]
      operationId: listDomains
      summary: List domains with their own settings
      description: Scope `links:read`.
      parameters:
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200':
          description: All of them, by host
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [domains]
                properties:
                  domains:
                    type: array
                    items:
                      type: object
                      additionalProperties: false
                      required: [host, settings, revision]
                      properties:
                        host: {type: string}
                        settings: {$ref: '#/components/schemas/DomainSettings'}
                        revision: {type: integer}
        default: {$ref: '#/components/responses/Problem'}

  /v1/domains/{host}:
    parameters:
      - name: host
        in: path
        required: true
        description: A host, `*.example.com` or `*`
        schema: {type: string}
    get:
      tags: [settings]
      operationId: getDomain
      summary: Show a domain's own settings
      description: Scope `links:read`.
      parameters:
        - {$ref: '#/components/parameters/If-None-Match'}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200': {$ref: '#/components/responses/DomainSettings'}
        '304': {$ref: '#/components/responses/NotModified'}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    put:
      tags: [settings]
      operationId: putDomain
      summary: Replace a domain's own settings
      description: |
        Scope `admin`. A field that is null or left out uses the cluster's value. One that is left
        out and had a value is listed in the header `Turnout-Dropped`.
      parameters:
        - {$ref: '#/components/parameters/wait'}
        - {$ref: '#/components/parameters/If-Match'}
        - {$ref: '#/components/parameters/If-None-Match'}
      requestBody:
        required: true
        content:
          application/json:
            example: {default_target: 'https://www.example.com/'}
            schema: {$ref: '#/components/schemas/DomainSettings'}
      responses:
        '200': {$ref: '#/components/responses/DomainSettings'}
        '201': {$ref: '#/components/responses/DomainSettings'}
        '412': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    patch:
      tags: [settings]
      operationId: patchDomain
      summary: Change some of a domain's own settings
      description: |
        Scope `admin`. A JSON merge patch (RFC 7396): fields that are left out keep their value, and
        null resets a field to the cluster's value. If the domain has no settings yet, they are
        created (201).
      parameters:
        - {$ref: '#/components/parameters/wait'}
        - {$ref: '#/components/parameters/If-Match'}
        - {$ref: '#/components/parameters/If-None-Match'}
      requestBody:
        required: true
        content:
          application/json:
            example: {default_target: 'https://www.example.com/'}
            schema: {$ref: '#/components/schemas/DomainSettings'}
          application/merge-patch+json: {schema: {$ref: '#/components/schemas/DomainSettings'}}
      responses:
        '200': {$ref: '#/components/responses/DomainSettings'}
        '201': {$ref: '#/components/responses/DomainSettings'}
        '412': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      tags: [settings]
      operationId: deleteDomain
      summary: Delete a domain's own settings
      description: Scope `admin`. Its links stay.
      parameters:
        - {$ref: '#/components/parameters/wait'}
        - {$ref: '#/components/parameters/If-Match'}
      responses:
        '204': {$ref: '#/components/responses/Gone'}
        '404': {$ref: '#/components/responses/Problem'}
        '412': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/tokens:
    get:
      tags: [tokens]
      operationId: listTokens
      summary: List tokens, without their secrets
      description: Scope `admin`, or `manage` for the tokens of partners. Expired tokens are listed until they are deleted.
      parameters:
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200':
          description: All of them, by id
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [tokens]
                properties:
                  tokens: {type: array, items: {$ref: '#/components/schemas/Token'}}
                  missing_nodes: {type: array, items: {type: string}, description: 'Nodes that didn''t respond, so that `last_used_at` may be too early; absent if all did'}
        default: {$ref: '#/components/responses/Problem'}
    post:
      tags: [tokens]
      operationId: createToken
      summary: Create a token
      description: |
        Scope `admin`, or `manage` for the tokens of partners. The response contains the token itself, which isn't stored and is never shown
        again. It is valid on every node.
      requestBody:
        required: true
        content:
          application/json:
            example: {name: marketing, scopes: ['links:write', 'clicks:read']}
            schema:
              type: object
              additionalProperties: false
              properties:
                scopes: {type: array, minItems: 1, uniqueItems: true, description: 'Required, unless there is a `partner`', items: {$ref: '#/components/schemas/Scope'}}
                name: {type: string, maxLength: 64, description: 'Name shown in the history of changes, such as the token''s owner; absent means its ID'}
                note: {type: string, maxLength: 256}
                expires_at: {type: [string, 'null'], format: date-time, description: null means never}
                tags:
                  type: [array, 'null']
                  minItems: 1
                  maxItems: 100
                  items: {type: string}
                  description: |
                    The token can access only links with one of these tags, and their data. It works
                    for lists of links, clicks and postbacks, single ones of them, exports, stats
                    and reports, and no other route. The `note` of links is empty for it. For the scopes
                    `links:read`, `clicks:read` and `reports:read`.
                domains: {type: [array, 'null'], minItems: 1, maxItems: 100, items: {type: string}, description: 'The same for links on one of these domains, as in their `domain`; with `tags`, both must match'}
                partner:
                  type: [string, 'null']
                  description: |
                    Binds the token to this partner, instead of `tags` and `domains`. Its scopes are `links:read`,
                    `clicks:read` and `reports:read`, or those of them in `scopes`. With `links:read`, it lists, shows
                    and exports the links that the partner selects by tag or slug, without notes and other tags. With
                    `reports:read`, it gets the partner's reports, without costs and profit, its conversions and
                    statements, and the stats of links whose clicks are all the partner's. With `clicks:read`, it also
                    reads and tails the partner's clicks. `GET /v1/session` shows the partner's terms. All other routes
                    respond with 403, and so do these while the partner doesn't exist.
                postback:
                  description: Limits what a token with the scope `postback` can report
                  oneOf: [{$ref: '#/components/schemas/PostbackBinding'}, {type: 'null'}]
      responses:
        '201':
          description: The token
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Token'
                required: [token]
        default: {$ref: '#/components/responses/Problem'}

  /v1/tokens/{id}:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
    delete:
      tags: [tokens]
      operationId: deleteToken
      summary: Delete a token; it stops working immediately
      description: Scope `admin`, or `manage` for the tokens of partners. A tail of clicks that was started with it also ends, before its next record.
      responses:
        '204': {$ref: '#/components/responses/Gone'}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/bans:
    get:
      tags: [bans]
      operationId: listBans
      summary: List banned addresses, IPv6 first, by address
      description: |
        Scope `clicks:read`. A ban that exists throughout is listed once, even while others come and
        go.
      parameters:
        - {name: prefix, in: query, description: 'An address or a network, like 203.0.113.0/24: only bans that overlap with it', schema: {type: string}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {name: cursor, in: query, description: The next_cursor of the previous page, schema: {type: string}}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200':
          description: A page
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [bans, next_cursor]
                properties:
                  bans: {type: array, items: {$ref: '#/components/schemas/Ban'}}
                  next_cursor: {type: [string, 'null'], description: null on the last page}
        default: {$ref: '#/components/responses/Problem'}
    post:
      tags: [bans]
      operationId: createBan
      summary: Ban an address manually, on all nodes
      description: |
        Scope `admin`. This replaces an existing ban of the address, and ends its grace period.
        Nodes never change a manual ban or drop it to make room: 409 `too-many-bans` if there are
        100,000 manual bans. The fraud policy decides what visitors get.

        There can be 100,000 bans. After that, a new one replaces the automatic one that would expire
        first. Bans survive restarts and are in backups. A node logs the bans that it makes at most once a
        minute. If `turnout_bans_waiting` stays above 0, there is no leader, or a node's version is too old.
      requestBody:
        required: true
        content:
          application/json:
            example: {prefix: 203.0.113.7, ttl: 7d}
            schema:
              type: object
              additionalProperties: false
              required: [prefix]
              properties:
                prefix: {type: string, description: 'An IPv4 address, or an IPv6 address for its /64'}
                ttl: {type: string, default: 1h, description: 'How long to ban it: 1s to 90d, such as 15m or 7d'}
                reason: {type: string, maxLength: 256}
      responses:
        '200':
          description: The ban, which replaced another
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json: {schema: {$ref: '#/components/schemas/Ban'}}
        '201':
          description: The ban
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json: {schema: {$ref: '#/components/schemas/Ban'}}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/bans/{prefix}:
    parameters:
      - {name: prefix, in: path, required: true, description: As in the list; the prefix length is optional, schema: {type: string}}
    delete:
      tags: [bans]
      operationId: liftBan
      summary: Lift a ban, on all nodes
      description: |
        Scope `admin`. Nodes don't ban the address during the grace period, but its visits are still
        scored. A manual ban ends the grace period.
      parameters:
        - {name: grace, in: query, description: 'How long nodes don''t ban it again: 0s to 30d, such as 15m or 7d; absent means 1h', schema: {type: string}}
      responses:
        '204': {$ref: '#/components/responses/Gone'}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/alerts:
    get:
      tags: [node]
      operationId: listAlerts
      summary: List the cluster's current problems, and the load of each node
      description: |
        Scope `links:read` or `clicks:read`. Alerts about sinks, stores and the traffic of links need `clicks:read`.
        This works without a leader. What other nodes report is up to 10 seconds old.
      responses:
        '200':
          description: The alerts, most severe first
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [alerts, nodes, missing_nodes, webhook]
                properties:
                  alerts: {type: array, items: {$ref: '#/components/schemas/Alert'}}
                  nodes:
                    type: array
                    items:
                      type: object
                      additionalProperties: false
                      required: [node, requests_per_second, cpu_cores, cpu_capacity, missing_cores]
                      properties:
                        node: {type: string}
                        requests_per_second: {type: number, description: Responses to visitors in the last few seconds}
                        cpu_cores: {type: number, description: How many cores the node kept busy}
                        cpu_capacity: {type: number, description: How many cores it may use}
                        missing_cores: {type: number, description: How many more it needs; 0 unless it is turning visitors away}
                  missing_nodes: {type: array, items: {type: string}, description: Nodes whose load and own alerts are unknown}
                  webhook:
                    type: object
                    additionalProperties: false
                    required: [configured, format]
                    properties:
                      configured: {type: boolean}
                      format: {type: string, enum: [json, slack, discord, teams, ''], description: The format in use; empty if there is no usable webhook}
        default: {$ref: '#/components/responses/Problem'}

  /v1/alerts/conditions:
    get:
      tags: [node]
      operationId: listAlertConditions
      summary: List all kinds of alerts
      description: Scope `links:read` or `clicks:read`.
      responses:
        '200':
          description: The kinds of alerts
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [conditions]
                properties:
                  conditions:
                    type: array
                    items:
                      type: object
                      additionalProperties: false
                      required: [name, title, severity, action]
                      properties:
                        name: {type: string}
                        title: {type: string}
                        severity: {type: string, enum: [critical, warning, info]}
                        action: {type: string, description: What to do about it}
        default: {$ref: '#/components/responses/Problem'}

  /v1/alerts/test:
    post:
      tags: [node]
      operationId: testWebhook
      summary: Post a test message to the webhook
      description: Scope `admin`. The leader posts it, as it posts real alerts.
      responses:
        '200':
          description: The outcome, whatever it is
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [delivered, format, error]
                properties:
                  delivered: {type: boolean}
                  format: {type: string, enum: [json, slack, discord, teams, '']}
                  error: {type: string, description: Empty if the message was delivered}
        default: {$ref: '#/components/responses/Problem'}

  /v1/top:
    get:
      tags: [clicks]
      operationId: listTopLinks
      summary: List the busiest links of the last minute, across the cluster
      description: Scope `reports:read`. A bound token sees only its own links. Bots and invalid clicks don't count.
      parameters:
        - {name: limit, in: query, description: How many links to list, schema: {type: integer, minimum: 1, maximum: 1000, default: 20}}
      responses:
        '200':
          description: The links, busiest first
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [since, until, clicks, links, complete, missing_nodes, warnings]
                properties:
                  since: {type: string, format: date-time}
                  until: {type: string, format: date-time}
                  clicks: {type: integer, description: The clicks of all links that the token may see}
                  links:
                    type: array
                    items:
                      type: object
                      additionalProperties: false
                      required: [domain, match, slug, number, clicks, max_error]
                      properties:
                        domain: {type: string}
                        match: {type: string}
                        slug: {type: string}
                        number: {type: integer}
                        clicks: {type: integer}
                        max_error: {type: integer, description: The link may have had this many more clicks. It is 0 unless hundreds of different links are clicked per second}
                  complete: {type: boolean, description: 'False if clicks are missing; `warnings` describes which'}
                  missing_nodes: {type: array, items: {type: string}}
                  warnings: {type: array, items: {type: string}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/cluster:
    get:
      tags: [node]
      operationId: getCluster
      summary: Show the cluster's nodes as this one sees them
      description: Scope `links:read` or `clicks:read`.
      parameters:
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200':
          description: The cluster
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json: {schema: {$ref: '#/components/schemas/Cluster'}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/cluster/everywhere:
    get:
      tags: [cluster]
      operationId: getEverywhere
      summary: Show how long edits take to reach all nodes
      description: Scope `links:read` or `clicks:read`. The leader follows one edit a second.
      responses:
        '200':
          description: What the last 100 edits took
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [p50_ms, p99_ms, edits, missing]
                properties:
                  p50_ms: {type: number, description: From the edit until all nodes have confirmed it to the leader}
                  p99_ms: {type: number}
                  edits: {type: integer, minimum: 0, maximum: 100}
                  missing: {type: array, items: {type: string}, description: Nodes that didn't have the last one within 5 seconds}
        default: {$ref: '#/components/responses/Problem'}

  /v1/cluster/join-tokens:
    post:
      tags: [cluster]
      operationId: createJoinToken
      summary: Create a join token for nodes
      description: |
        Scope `admin`. The token is shown only once. It contains the hash of this cluster's
        certificate authority, so that a new node can verify the cluster.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                uses: {type: integer, minimum: 1, maximum: 1000, default: 1, description: How many nodes can join with it}
                ttl: {type: string, default: 15m, description: 'How long it is valid: 1m to 7d, such as 15m'}
      responses:
        '201':
          description: The token
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [token, uses, expires_at]
                properties:
                  token: {type: string}
                  uses: {type: integer, minimum: 1}
                  expires_at: {type: string, format: date-time}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/cluster/join:
    post:
      tags: [cluster]
      operationId: joinCluster
      summary: Join this node to another cluster
      description: |
        Scope `admin`. The same as starting the node with `--join`. The node must not have links,
        tokens, conversions or clicks, or the response is a 409 `not-fresh`. It becomes a replica
        first, and a voter once it has caught up. You can safely repeat the call: the same node uses
        a token only once. The call can take 30 s, for example if nothing responds at the address.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [address, token]
              properties:
                address: {type: string, description: 'The cluster port of a member, host:port'}
                token: {type: string, minLength: 1}
                role: {type: [string, 'null'], enum: [voter, replica, null], default: voter}
      responses:
        '200':
          description: The cluster has admitted this node
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [cluster, node, role]
                properties:
                  cluster: {type: string, description: Its id}
                  node: {type: string, description: This node's id}
                  role: {type: string, enum: [voter, replica], description: What it becomes once it has caught up}
        '403': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/cluster/nodes/{id}:
    parameters:
      - {$ref: '#/components/parameters/node_id'}
    delete:
      tags: [cluster]
      operationId: removeNode
      summary: Remove a node from the cluster, even a dead one
      description: |
        Scope `admin`. The others reject a removed node; to come back, it must join again with an
        empty data directory. You can remove the leader: it first transfers its leadership, and its
        successor does the rest. A voter can't be removed if too few of the remaining ones respond:
        409 `missing-member`, with their names in `detail`. Remove dead ones first.

        A node that responds first hands its click data over to the others. If that takes more than
        20 s, the response is 409 `busy` and the copying continues: repeat the call.
      parameters:
        - {name: force, in: query, schema: {type: boolean}, description: 'Don''t wait for the handover. Clicks that have no copy yet are lost'}
      responses:
        '204': {$ref: '#/components/responses/Gone'}
        '404': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/cluster/nodes/{id}/promote:
    parameters:
      - {$ref: '#/components/parameters/node_id'}
    post:
      tags: [cluster]
      operationId: promoteNode
      summary: Make a replica a voter
      description: Scope `admin`.
      responses:
        '204': {$ref: '#/components/responses/Done'}
        '404': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/cluster/nodes/{id}/demote:
    parameters:
      - {$ref: '#/components/parameters/node_id'}
    post:
      tags: [cluster]
      operationId: demoteNode
      summary: Make a voter a replica
      description: |
        Scope `admin`. You can't demote the last voter (409 `last-voter`), or a voter if too few of
        the remaining ones respond (409 `missing-member`). You can demote the leader: it first
        transfers its leadership, and its successor does the rest.
      responses:
        '204': {$ref: '#/components/responses/Done'}
        '404': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/cluster/transfer:
    post:
      tags: [cluster]
      operationId: transferLead
      summary: Transfer leadership, for example before maintenance
      description: |
        Scope `admin`. If no voter takes over, the current leader continues: 409 `missing-member`,
        with the reason in `detail`.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                to: {type: string, default: '', description: 'The next leader; absent or empty means the most suitable voter'}
      responses:
        '204': {$ref: '#/components/responses/Done'}
        '404': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/cluster/rotate-ca:
    post:
      tags: [cluster]
      operationId: rotateCA
      summary: Give the cluster a new certificate authority
      description: |
        Scope `admin`. Use this if a node or its disk was stolen, after you removed that node. Every
        member gets a new certificate, and the old authority is no longer trusted. Existing join
        tokens contain its hash, so they stop working. Every voter must be up to start, and every
        member to finish. If one isn't, the response is a 409 `missing-member`, with its name and
        the progress in `detail`; you can repeat the call. While another rotation is running, the
        response is a 409 `busy`. This can take a minute.
      responses:
        '204': {$ref: '#/components/responses/Done'}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/clicks:
    get:
      tags: [clicks]
      operationId: readClicks
      summary: Read a node's click log
      description: |
        Scope `clicks:read`. Returns the records after an offset, in order, as one JSON object per
        line. Doesn't wait for new ones.

        With `node=all`, the records of each node are in order, but nodes are mixed. Each record
        names its node. Nodes that don't respond within 2 s are listed in `Turnout-Missing-Nodes`;
        if one fails after that, the response is truncated.
      parameters:
        - {name: after, in: query, description: 'Offset of the last record that you have read; absent means 0. Each node has its own offsets, so with `node=all`, this is a list such as `a:12,b:7`. An offset that the log hasn''t reached must be from another log, for example because the node was removed and joined again: 400, or with `node=all`, the node is missing', schema: {type: string, pattern: '^([0-9]+|[^:,]+:[0-9]+(,[^:,]+:[0-9]+)*)?$'}}
        - {name: limit, in: query, allowEmptyValue: true, description: Maximum number of records per node, schema: {type: integer, minimum: 1, maximum: 100000, default: 1000}}
        - {$ref: '#/components/parameters/node'}
      responses:
        '200': {$ref: '#/components/responses/Records'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/clicks/id/{id}:
    parameters:
      - {name: id, in: path, required: true, description: 'A click ID, as `{click_id}` puts it into targets, in upper or lower case', schema: {type: string}}
    get:
      tags: [clicks]
      operationId: readClickID
      summary: Decode a click ID
      description: |
        Scope `clicks:read`. Every node can decode the IDs of all nodes. Don't trust the contents of
        an ID that is neither `valid` nor `too_old`.
      responses:
        '200':
          description: What the ID contains
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json: {schema: {$ref: '#/components/schemas/ClickID'}}
        '400': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/certificates:
    get:
      tags: [settings]
      operationId: listCertificates
      summary: List the cluster's automatic certificates
      description: |
        Only for domains whose `https` is `auto`. Scope `links:read` or `clicks:read`.
      parameters:
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200':
          description: All of them, by domain
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [certificates]
                properties:
                  certificates: {type: array, items: {$ref: '#/components/schemas/Certificate'}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/certificates/{host}/renew:
    parameters:
      - {name: host, in: path, required: true, schema: {type: string}, description: 'As in the list'}
    post:
      tags: [settings]
      operationId: renewCertificate
      summary: Replace an automatic certificate and its key, or retry after a failure
      description: |
        Scope `admin`. The old certificate stays in use until the new one is there. If the authority
        has asked to wait, the node still does.
      responses:
        '204': {$ref: '#/components/responses/Done'}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/clicks/erase:
    post:
      tags: [clicks]
      operationId: eraseClicks
      summary: Erase one person's clicks on all nodes
      description: |
        Scope `admin`. Stores an order that each node carries out when it can, and waits for the
        nodes that are up, for at most 20 minutes; `since` skips older clicks. Counts and money
        stay. While some members run a version without orders, the call erases what it can reach
        now, and the receipt's state is `partial`.
      requestBody:
        required: true
        content:
          application/json:
            example: {click_ids: [CLICK_ID]}
            schema:
              type: object
              additionalProperties: false
              properties:
                click_ids: {type: array, items: {type: string}}
                visitors: {type: array, description: As in click records, items: {type: string}}
                ip_keys: {type: array, description: As in click records, items: {type: string}}
                since: {type: string, format: date-time, description: Skip clicks before this time}
      responses:
        '200':
          description: The receipt
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema: &EraseReceipt
                type: object
                additionalProperties: false
                required: [time, nodes, missing_nodes, state, click_ids, pending, kept, not_reached]
                properties:
                  id: {type: string, description: Missing if the state is `partial`}
                  state:
                    type: string
                    enum: [pending, erased, complete, partial]
                    description: |
                      `pending`: some nodes have not erased the clicks yet. `erased`: no node serves the data,
                      but files still have traces of it. `complete`: those are gone too. `partial`: no order
                      was stored, because some members are too old.
                  time: {type: string, format: date-time}
                  by: {type: string}
                  due: {type: string, format: date-time, description: The nodes that are up finish their pending tasks by this time}
                  completed: {type: string, format: date-time}
                  click_ids: {type: array, description: 'IDs of all the clicks, for other places that have them, such as a warehouse. They are dropped shortly before the erasure is complete', items: {type: string}}
                  missing_nodes: {type: array, description: Nodes that have not erased the clicks yet, items: {type: string}}
                  pending:
                    type: array
                    items:
                      type: object
                      additionalProperties: false
                      required: [node, task]
                      properties:
                        node: {type: string}
                        task: {type: string, enum: [erase, purge], description: '`purge` searches once more, and clears the Raft log, snapshots and free pages'}
                        problem: {type: string, description: Why the node's last attempt failed}
                  kept: {type: array, description: What an erasure leaves on purpose, items: {type: string}}
                  not_reached: {type: array, description: Places that may have the data and that Turnout can't erase, items: {type: string}}
                  nodes:
                    type: array
                    items:
                      type: object
                      additionalProperties: false
                      required: [node, clicks, conversions, dead_letters, click_ids, left]
                      properties:
                        node: {type: string}
                        clicks: {type: integer}
                        conversions: {type: integer}
                        dead_letters: {type: integer}
                        postbacks: {type: integer, description: Entries of the postback log; missing if there were none}
                        copied: {type: integer, description: Records in copies of other nodes' click logs; missing if there were none}
                        click_ids: {type: array, description: IDs of the clicks that this node served, items: {type: string}}
                        left: {type: array, description: 'Files that may still contain some, each with the reason', items: {type: string}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/clicks/search:
    post:
      tags: [clicks]
      operationId: searchClicks
      summary: Find one person's clicks on all nodes
      description: |
        Scope `clicks:read`, with a token that is not bound to links. Reads the click logs, for up to
        10 minutes. A click must match all fields that are set, and at least one besides `since` and
        `limit` is required.
      requestBody:
        required: true
        content:
          application/json:
            example: {order: '1042'}
            schema:
              type: object
              additionalProperties: false
              properties:
                text: {type: string, description: 'At least 3 characters that occur in the query, referrer, path or target, ignoring case and percent-encoding'}
                order: {type: string, description: Order number of one of the click's conversions}
                ip: {type: string, description: 'An address. It also matches the records that have only its network'}
                click_id: {type: string}
                visitor: {type: string, description: As in click records}
                since: {type: string, format: date-time}
                limit: {type: integer, minimum: 0, maximum: 1000, default: 100}
      responses:
        '200':
          description: The clicks, newest first
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [clicks, more, missing_nodes]
                properties:
                  more: {type: boolean, description: More clicks match than the limit allows}
                  missing_nodes: {type: array, items: {type: string}}
                  clicks:
                    type: array
                    items:
                      type: object
                      additionalProperties: false
                      description: Fields as in click records. A click that has left the log has only `id` and `time`; the others are empty.
                      required: [id, time, node, domain, slug, visitor, ip_key, ip, user_agent, referrer, query]
                      properties:
                        id: {type: string}
                        time: {type: string, format: date-time}
                        node: {type: string}
                        domain: {type: string}
                        slug: {type: string}
                        visitor: {type: string}
                        ip_key: {type: string}
                        ip: {type: string}
                        user_agent: {type: string}
                        referrer: {type: string}
                        query: {type: string, description: The raw query string}
        default: {$ref: '#/components/responses/Problem'}

  /v1/erasures:
    get:
      tags: [clicks]
      operationId: listErasures
      summary: List the erasures of the last 400 days
      description: |
        Scope `admin`.
      parameters:
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200':
          description: The current receipts, newest first, without their click IDs
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [erasures]
                properties:
                  erasures: {type: array, items: {$ref: '#/components/schemas/EraseReceipt'}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/erasures/{id}:
    get:
      tags: [clicks]
      operationId: getErasure
      summary: Read the progress of an erasure
      description: |
        Scope `admin`.
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200':
          description: The current receipt
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/EraseReceipt'}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/click-keys:
    get:
      tags: [clicks]
      operationId: listClickKeys
      summary: List the keys that sign click IDs, without their secrets
      description: |
        Scope `admin`. There are none until all nodes run a version that supports them.
      parameters:
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200':
          description: All keys; the last one signs new IDs
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [keys]
                properties:
                  keys: {type: array, items: {$ref: '#/components/schemas/ClickKey'}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/click-keys/rotate:
    post:
      tags: [clicks]
      operationId: rotateClickKey
      summary: Rotate the key that signs click IDs
      description: |
        Scope `admin`. All nodes sign with the new key within a second. IDs signed by earlier keys stay
        valid for the conversion window, and such a key is deleted a day after that. A cluster keeps at
        most 64 keys.
      responses:
        '201':
          description: The new key, which now signs
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [id]
                properties:
                  id: {type: integer, minimum: 0, maximum: 255}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/clicks/tail:
    get:
      tags: [clicks]
      operationId: tailClicks
      summary: Follow a node's click log
      description: |
        Scope `clicks:read`. Sends records as they are written, until the client disconnects or a
        node stops. `node=all` works as in `/v1/clicks`: the response ends when one of the nodes
        stops, and is truncated when one fails. Continue with `after`, and you miss nothing.
      parameters:
        - {name: after, in: query, description: 'Offset to start after; absent means the newest record. With `node=all`, a list such as `a:12,b:7`. An offset that the log hasn''t reached must be from another log, for example because the node was removed and joined again: 400, or with `node=all`, the node is missing', schema: {type: string, pattern: '^([0-9]+|[^:,]+:[0-9]+(,[^:,]+:[0-9]+)*)?$'}}
        - {$ref: '#/components/parameters/node'}
      responses:
        '200': {$ref: '#/components/responses/Records'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/stats/links/{slug}:
    get:
      tags: [clicks]
      operationId: getLinkStats
      summary: Show a link's clicks, visitors, conversions and revenue
      description: |
        Scope `clicks:read` or `reports:read`. The sum over all nodes; those that don't respond
        within 2 s are listed. Each node counts what is in its log. Clicks that weren't logged, and
        those of removed nodes, are missing here, but included in the ledger.

        The stats are those of the current link: if a link was deleted and created again, only
        clicks since then count. Use `number` for other links, including deleted ones. Counts are
        kept for at least 400 days, by hour, in UTC.

        `uniques` is an estimate, and `uniques_error` its relative standard error: almost 0 up to
        768 visitors, and 1.6 % beyond. A visitor is an address with a user agent, recognized by a
        hash whose key changes every day, so somebody who comes on two days counts twice.

        A conversion counts in the hour when it was reported. A later version of it (with another
        status or payout) counts when it is reported, and the previous one is subtracted then. So
        the numbers of an hour or a day can be negative.
      parameters:
        - {name: slug, in: path, required: true, description: 'As with `/v1/links/{slug}`', schema: {type: string}}
        - {name: domain, in: query, description: The link's domain, schema: {type: string, default: '*'}}
        - {name: match, in: query, description: The link's match, schema: {$ref: '#/components/schemas/Match'}}
        - {name: number, in: query, description: 'The link with this number, whichever link has its key now: `link_number` of a click ID, or `number` in this response while the link existed. The response then only repeats domain, slug and match', schema: {type: integer, minimum: 1}}
        - {name: since, in: query, description: 'A time such as `2026-11-20` (in UTC) or `2026-11-20T15:00:00Z`, or how long ago, such as `36h` or `7d`; rounded down to the step. By default, everything that is kept; 30 days with `step=day`, and 24 hours with `step=hour`', schema: {type: string}}
        - {name: step, in: query, description: 'Also return each hour (at most 1,000) or each day', schema: {type: string, enum: [hour, day, total], default: total}}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200':
          description: The link's stats
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/LinkStats'}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/reports:
    get:
      tags: [clicks]
      operationId: getReport
      summary: Report on many links, across all nodes
      description: |
        Scope `clicks:read` or `reports:read`. Data is kept for 400 days. Sums are exact. For each
        dimension, the 10,000 largest values of a day have rows (or those of each 262,144 clicks, if
        a day has more), and the rest is combined in `other`. Older data from before this node
        recorded more than links and hours is available only by time, link, tag or domain; `since`
        says when that was. A click on a link with two tags is in two rows, and counts once in
        `total`. Days begin at midnight in `tz`. The period begins with a whole hour, or a whole day,
        week or month if the rows are those, and ends with a whole quarter hour.
      parameters:
        - {name: by, in: query, description: 'link, tag or domain; hour, day, week or month; country, device, os, browser, language, referrer, variant, utm_source, utm_medium, utm_campaign, utm_content, utm_term, sub1 to sub20 or partner; or one of these with a time, link, tag or domain, as in `country,day`', schema: {type: string, default: day}}
        - {name: since, in: query, description: 'A time, a day such as 2026-11-20 in `tz`, or how long ago, such as 36h or 7d', schema: {type: string, default: 7d}}
        - {name: until, in: query, description: The same for the end; absent or in the future means now, schema: {type: string}}
        - {name: tz, in: query, description: 'Time zone, such as Europe/Berlin', schema: {type: string, default: UTC}}
        - {name: tag, in: query, description: Only links with this tag, schema: {type: string}}
        - {name: domain, in: query, description: Only links of this domain, schema: {type: string}}
        - {name: prefix, in: query, description: Only links whose slugs begin with this, schema: {type: string}}
        - {name: slug, in: query, description: 'Only links with this slug. Repeat it for up to 200 slugs', schema: {type: string}}
        - {name: filter, in: query, description: 'Only clicks such as `country:DE,device:mobile`', schema: {type: string}}
        - {name: sort, in: query, description: 'clicks, visitors, conversions, coupon_conversions, sales, leads, rejected, suspects, invalid, bots, revenue, pending_revenue, cost, profit, commission, net_profit, conversion_rate, earnings_per_click, cost_per_sale, roi, name or revenue:EUR. By default, rows are sorted by time if they have one, and otherwise by clicks. Money in several currencies is compared in the default currency, with the exchange rates of the settings; currencies without a rate count as 0', schema: {type: string}}
        - {name: order, in: query, description: 'By default, times and names ascend, and numbers descend. Rows without the ratio come last either way', schema: {type: string, enum: [asc, desc]}}
        - {name: limit, in: query, description: 'Maximum number of rows; the rest is combined in one more, `other`', schema: {type: integer, minimum: 1, maximum: 10000, default: 1000}}
        - {name: compare, in: query, description: 'Adds an earlier period, in total, and for each row unless rows are times. `previous` is the preceding period of the same length; a number of days up to 400, such as `7d`, is the same times that many days earlier', schema: {type: string}}
        - {name: format, in: query, schema: {type: string, enum: [json, csv, xlsx, ndjson], default: json}}
        - {name: paid_sales, in: query, description: 'Count only the conversions of traffic that has costs in the period, so that `roi` and `cost_per_sale` are those of the ads. Clicks are not restricted, so `conversion_rate` and `earnings_per_click` are absent. Not for a partner''s token', schema: {type: boolean, default: false}}
        - {name: sample, in: query, description: 'Estimate the number of visitors from one in 4 or 16; 1 uses all, which takes longer. Absent: depends on the number of clicks', schema: {type: integer, minimum: 1, maximum: 16}}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200':
          description: The rows
          headers:
            Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}
            Turnout-Period: {description: 'The period that the report covers, as FROM/TO', schema: {type: string}}
            Turnout-Warning: {description: 'One for each of the `warnings`, in every format; absent if the report is complete', schema: {type: string}}
            Turnout-Notice: {description: One for each of the `notices`, schema: {type: string}}
            Turnout-Missing-Nodes: {description: The `missing_nodes`; absent if there are none, schema: {type: string}}
          content:
            application/json: {schema: {$ref: '#/components/schemas/Report'}}
            text/csv: {schema: {type: string}}
            application/x-ndjson: {schema: {type: string}}
            application/vnd.openxmlformats-officedocument.spreadsheetml.sheet: {schema: {type: string}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/geoip:
    get:
      tags: [node]
      operationId: getGeoIP
      summary: Describe this node's country database
      description: Any token may call it, because the credit must be shown wherever countries are.
      responses:
        '200':
          description: The database in use
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [source, fields, credit]
                properties:
                  source: {type: string, enum: [flag, download, bundled, none], description: '`flag` is the file of `--geoip`'}
                  name: {type: string, description: The vendor's name for the database}
                  built_at: {type: string, format: date-time}
                  fields: {type: array, items: {type: string, enum: [country, region, city]}}
                  credit:
                    type: [object, 'null']
                    description: The link that the database's license requires next to its data; null if no requirement is known
                    additionalProperties: false
                    required: [text, url]
                    properties: {text: {type: string}, url: {type: string}}
                  update:
                    type: object
                    description: Only with the setting `geoip`, for a token that may read the cluster's status
                    additionalProperties: false
                    required: [provider]
                    properties:
                      provider: {type: string, enum: [db-ip, maxmind]}
                      downloaded_at: {type: string, format: date-time}
                      checked_at: {type: string, format: date-time}
                      next_check_at: {type: string, format: date-time}
                      error: {type: string, description: 'Why the last download, or this node''s copy of it, failed'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/geoip/update:
    post:
      tags: [node]
      operationId: updateGeoIP
      summary: Check for a new country database now
      description: Scope `admin`. The status is 404 without the setting `geoip`.
      responses:
        '202': {description: 'The leader will check; `GET /v1/geoip` then shows a new `checked_at`'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/session:
    post:
      tags: [node]
      operationId: signIn
      summary: Sign in to the console
      description: |
        Sets a cookie that scripts can't read. Programs should send `Authorization` instead. The cookie holds a new session if the token
        is that of a sign-in link, on the public console, or with `remember`. Otherwise it holds the token.
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [token]
              properties:
                token: {type: string}
                remember: {type: boolean, default: false, description: 'Start a session, if the cluster has a leader and has been upgraded'}
                dry_run: {type: boolean, default: false, description: 'Only show who would be signed in. No cookie is set, and a sign-in link stays unused'}
      responses:
        '200': {$ref: '#/components/responses/Session'}
        default: {$ref: '#/components/responses/Problem'}
    get:
      tags: [node]
      operationId: getSession
      summary: Show who is signed in, or whose token this is
      responses:
        '200': {$ref: '#/components/responses/Session'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      tags: [node]
      operationId: signOut
      summary: Sign out of the console
      security: []
      responses:
        '204': {description: 'The cookie was deleted, and its session has ended on all nodes'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/sessions:
    get:
      tags: [tokens]
      operationId: listSessions
      summary: List the browsers in which you are signed in
      description: These are the sessions of the caller's token. All admin tokens of nodes count as one. Single sign-on has none.
      responses:
        '200':
          description: The sessions, with the most recently used first
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [sessions]
                properties:
                  sessions:
                    type: array
                    items:
                      type: object
                      additionalProperties: false
                      required: [id, device, created_at, last_used_at, current]
                      properties:
                        id: {type: string}
                        device: {type: string, description: The browser and the operating system}
                        created_at: {type: string, format: date-time}
                        last_used_at: {type: string, format: date-time, description: The session ends 30 days later}
                        current: {type: boolean, description: This request was made with it}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      tags: [tokens]
      operationId: endOtherSessions
      summary: End your other sessions and unused sign-in links
      responses:
        '204': {description: They have ended on all nodes}
        default: {$ref: '#/components/responses/Problem'}
  /v1/sessions/{id}:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}}
    delete:
      tags: [tokens]
      operationId: endSession
      summary: End one of your sessions
      responses:
        '204': {description: It has ended on all nodes}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/sign-in-links:
    post:
      tags: [tokens]
      operationId: createSignInLink
      summary: Create a link that signs one browser in with your rights
      description: It works once, for 15 minutes. Replicas refuse this call.
      responses:
        '201':
          description: The link
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [token, expires_at]
                properties:
                  token: {type: string, description: 'A link is the address of a console, `#login=` and this'}
                  url: {type: string, description: The link to the public console; absent if that is off}
                  expires_at: {type: string, format: date-time}
        default: {$ref: '#/components/responses/Problem'}
  /v1/session/methods:
    get:
      tags: [node]
      operationId: listSignInMethods
      summary: Show whether the console offers single sign-on
      security: []
      responses:
        '200':
          description: The ways to sign in, apart from a token
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [sso]
                properties:
                  sso:
                    type: [object, 'null']
                    description: Null without the setting `sso`
                    additionalProperties: false
                    required: [label, url]
                    properties:
                      label: {type: string, description: Name of the provider for the button}
                      url: {type: string, description: 'Where the browser goes to sign in: `/v1/session/sso` at `console_url`'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/session/sso:
    get:
      tags: [node]
      operationId: beginSSO
      summary: Start single sign-on, in a browser
      description: A client that accepts `text/html` gets errors as a page.
      security: []
      parameters:
        - {name: page, in: query, description: 'Fragment of the console''s URL to open afterwards, such as `#/links`. It is ignored if it isn''t percent-encoded or exceeds 1,000 bytes', schema: {type: string}}
      responses:
        '303': {description: Redirect to the provider}
        default: {$ref: '#/components/responses/Problem'}
  /v1/session/sso/callback:
    get:
      tags: [node]
      operationId: finishSSO
      summary: Receive the provider's response
      description: |
        The redirect URI to register at the provider, which chooses the parameters. The status is
        401 for an invalid response, 403 if no grant matches the person, and 503 if the provider
        can't be reached. A client that accepts `text/html` gets errors as a page.
      security: []
      responses:
        '303': {description: 'Redirect to the console, with the session in a cookie'}
        default: {$ref: '#/components/responses/Problem'}

  /:
    get:
      tags: [node]
      operationId: getConsole
      summary: The console, for a browser
      security: []
      responses:
        '200': {description: A page, content: {text/html: {schema: {type: string}}}}
        default: {$ref: '#/components/responses/Problem'}
  /console/{file}:
    parameters:
      - {name: file, in: path, required: true, schema: {type: string}}
    get:
      tags: [node]
      operationId: getConsoleFile
      summary: The console's files
      description: The console's pages load them from below `/console/@VERSION/`, where browsers may cache them for good.
      security: []
      responses:
        '200': {description: A file, content: {text/javascript: {schema: {type: string}}, text/css: {schema: {type: string}}, image/svg+xml: {schema: {type: string}}}}
        '304': {description: 'Not changed, according to its `ETag`'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/ledger:
    get:
      tags: [clicks]
      operationId: getLedger
      summary: Account for every click
      description: |
        Scope `clicks:read`. `served = logged + unlogged`, and for each sink `logged = acked + dead
        + waiting + dropped + skipped`, all as of the same offset.

        These are numbers of records of type `click`. A record that stands for several misses (see
        its `count`) counts once, also in `unlogged`, and gaps don't count. Such records are written
        once a second; a crash loses the current one, without counting it. `skipped` are records
        that were in the log before the sink was added, so it never had to ship them. `unlogged` are
        responses without a record. With `--click-sync always` and `--on-log-failure refuse`, a
        click whose sync takes too long is logged although the visitor gets a 503: the metric
        `turnout_clicklog_unconfirmed_total` counts those.

        `uncertain` is how many responses, beyond `served`, may be missing from all counts, because
        the log's ring buffer in memory was lost or damaged before they were on the disk: in a power
        cut or a crash of the operating system, or because somebody deleted its file. It is [0,0] in
        a new log, and doesn't change if only the process ends, even by `kill -9`. Without a ring
        buffer that outlives the process, it grows if the disk had been rejecting records. The range
        is wide, as it covers the entire capacity of the buffer, and adds up over all losses.
      parameters:
        - {name: cluster, in: query, description: 'Show all nodes that respond within 2 s, and their sum', schema: {type: boolean, default: false}}
      responses:
        '200':
          description: The account
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                oneOf:
                  - {$ref: '#/components/schemas/Ledger'}
                  - {$ref: '#/components/schemas/ClusterLedger'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/explain:
    parameters:
      - {$ref: '#/components/parameters/min_index'}
      - {$ref: '#/components/parameters/consistent'}
      - {name: url, in: query, required: true, description: The absolute URL that the visitor follows, schema: {type: string, maxLength: 16384}, example: 'https://go.example.com/summer?sub1=x'}
      - {name: method, in: query, schema: {type: string, enum: [GET, HEAD], default: GET}}
      - {name: ip, in: query, description: 'The visitor''s own address, behind all proxies; absent means unknown', schema: {type: string}, example: 203.0.113.7}
      - {name: country, in: query, description: 'The country as sent by a trusted proxy with `--country-header`; absent means the one from the country database. XX, ZZ and T1 mean unknown', schema: {type: string}, example: US}
      - {name: ua, in: query, description: 'User-Agent; empty means none', schema: {type: string}}
      - {name: lang, in: query, description: Accept-Language, schema: {type: string}, example: 'de-AT,de;q=0.8'}
      - {name: referrer, in: query, description: Referer, schema: {type: string}}
      - {name: header, in: query, description: 'Another header, as `Name:value`; repeatable', schema: {type: array, items: {type: string}}, style: form, explode: true}
      - {name: bare, in: query, description: 'Send only what is specified here. Otherwise, the rest defaults to an ordinary browser', schema: {type: boolean, default: false}}
      - {name: at, in: query, description: When the visitor comes; absent means now. Fraud rules always use the current counts, schema: {type: string, format: date-time}}
      - {name: node, in: query, description: 'The node that answers; absent means the node asked. Visit counts and remaining clicks are its own', schema: {type: string}}
    get:
      tags: [links]
      operationId: explain
      summary: Explain what a visitor would get, and why
      description: |
        Scope `links:read`. Goes through the steps of a redirect in order, and shows what was found
        at each, up to the one that decided. Nothing is counted, used up or logged. `{click_id}` is
        forty zeros, an ID that no click has.
      responses:
        '200': {$ref: '#/components/responses/Explanation'}
        default: {$ref: '#/components/responses/Problem'}
    post:
      tags: [links]
      operationId: tryOut
      summary: Explain what a visitor would get with an unsaved link or policy
      description: |
        Scope `links:read`. Like GET, but as if the link in the body were stored (in place of the
        one with its key, if any), and the policy in the body were in force. Both are validated as
        for a write. Nothing is stored.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                link: {anyOf: [{$ref: '#/components/schemas/LinkInput'}, {type: 'null'}]}
                policy: {anyOf: [{$ref: '#/components/schemas/FraudPolicy'}, {type: 'null'}], description: Like `fraud` in the settings}
            example: {link: {slug: summer, target: 'https://store.example/', rules: [{when: {country: [US]}, target: 'https://us.store.example/'}]}}
      responses:
        '200': {$ref: '#/components/responses/Explanation'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/mappings:
    get:
      tags: [clicks]
      operationId: listMappings
      summary: List the saved mappings for imports of conversions, costs and earnings
      description: Scope `manage`.
      parameters:
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200':
          description: All mappings, sorted by name
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [mappings]
                properties:
                  mappings:
                    type: array
                    items:
                      allOf:
                        - {$ref: '#/components/schemas/Mapping'}
                        - {type: object, required: [name], properties: {name: {type: string}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/mappings/{name}:
    parameters:
      - {name: name, in: path, required: true, description: '1 to 60 letters, digits, dots, hyphens and underscores', schema: {type: string}}
    get:
      tags: [clicks]
      operationId: getMapping
      summary: Show a saved mapping
      description: Scope `manage`.
      parameters:
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200': {$ref: '#/components/responses/Mapping'}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    put:
      tags: [clicks]
      operationId: putMapping
      summary: Save a mapping
      description: |
        Scope `manage`. An import uses it with `mapping=NAME`, and can also save one with
        `save_mapping=NAME`. There can be 1,000 mappings of up to 64 KiB each. 503 until all nodes
        run a version that supports mappings.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Mapping'}}
      responses:
        '200': {$ref: '#/components/responses/Mapping'}
        '201': {$ref: '#/components/responses/Mapping'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      tags: [clicks]
      operationId: deleteMapping
      summary: Delete a saved mapping
      description: Scope `manage`.
      responses:
        '204': {$ref: '#/components/responses/Gone'}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/partners:
    get:
      tags: [clicks]
      operationId: listPartners
      summary: List partners and the status of their postbacks
      description: Scope `manage`.
      parameters:
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200':
          description: All of them, by name
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [partners, unknown_clicks]
                properties:
                  partners:
                    type: array
                    items:
                      type: object
                      additionalProperties: false
                      required: [name, settings, revision, waiting, sent, refused, problem, since]
                      properties:
                        name: {type: string}
                        settings: {$ref: '#/components/schemas/Partner'}
                        revision: {type: integer}
                        waiting: {type: integer, description: Postbacks waiting to be sent}
                        sent: {type: integer}
                        refused: {type: integer, description: 'Postbacks that it refused, or didn''t accept for three days'}
                        problem: {type: string, description: Why it currently gets none; empty if it does}
                        since: {type: [string, 'null'], format: date-time, description: When the problem began}
                  unknown_clicks:
                    type: object
                    description: Conversions for which it is unknown whether partners with `params` should be notified
                    additionalProperties: false
                    required: [waiting, refused]
                    properties:
                      waiting: {type: integer, description: The click's node doesn't respond; retrying for three days}
                      refused: {type: integer, description: The click is no longer known}
        default: {$ref: '#/components/responses/Problem'}

  /v1/partners/{name}:
    parameters:
      - name: name
        in: path
        required: true
        description: 1 to 64 letters, digits, dots, dashes and underscores
        schema: {type: string}
    get:
      tags: [clicks]
      operationId: getPartner
      summary: Show a partner
      description: Scope `manage`.
      parameters:
        - {$ref: '#/components/parameters/If-None-Match'}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200': {$ref: '#/components/responses/Partner'}
        '304': {$ref: '#/components/responses/NotModified'}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    put:
      tags: [clicks]
      operationId: putPartner
      summary: Create or change a partner
      description: |
        Scope `manage`, or `admin` to change `url`, `method`, `body`, `headers` or `secret`.
        The partner is notified of conversions that are reported from now on. Fields
        that are null or left out have their defaults. Those that are left out and had another value
        are listed in the header `Turnout-Dropped`. 503 until all nodes run a version that supports
        partners.
      parameters:
        - {$ref: '#/components/parameters/wait'}
        - {$ref: '#/components/parameters/If-Match'}
        - {$ref: '#/components/parameters/If-None-Match'}
      requestBody:
        required: true
        content:
          application/json:
            example: {tags: [podcast], coupons: [PODCAST10], commission: {percent: '10'}}
            schema: {$ref: '#/components/schemas/PartnerInput'}
      responses:
        '200': {$ref: '#/components/responses/Partner'}
        '201': {$ref: '#/components/responses/Partner'}
        '412': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      tags: [clicks]
      operationId: deletePartner
      summary: Delete a partner
      description: Scope `manage`, or `admin` if it gets postbacks. Its waiting postbacks are dropped too, and its tokens are revoked.
      parameters:
        - {$ref: '#/components/parameters/wait'}
        - {$ref: '#/components/parameters/If-Match'}
      responses:
        '204': {$ref: '#/components/responses/Gone'}
        '404': {$ref: '#/components/responses/Problem'}
        '412': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/partners/{name}/refused:
    get:
      tags: [clicks]
      operationId: listRefusedPostbacks
      summary: List the last 1,000 postbacks that a partner refused, newest first
      description: Scope `manage`.
      parameters:
        - {name: name, in: path, required: true, description: The partner's name, schema: {type: string}}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200':
          description: What it refused, and its responses
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [postbacks]
                properties:
                  postbacks:
                    type: array
                    items:
                      type: object
                      additionalProperties: false
                      required: [time, answer, click_id, txid, seq, status, payout, currency]
                      properties:
                        time: {type: string, format: date-time, description: When the last attempt failed}
                        answer: {type: string, description: 'The partner''s response, or why there was none'}
                        click_id: {type: string}
                        txid: {type: string}
                        seq: {type: integer, description: Version of the conversion}
                        status: {type: string, enum: [lead, sale, rejected]}
                        payout: {type: string, description: The partner's share}
                        currency: {type: string}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/partners/{name}/resend:
    post:
      tags: [clicks]
      operationId: resendPostbacks
      summary: Resend postbacks that a partner refused
      description: Scope `manage`. Applies to those listed by `refused`, except those replaced by a newer report.
      parameters:
        - {name: name, in: path, required: true, description: The partner's name, schema: {type: string}}
      responses:
        '204': {$ref: '#/components/responses/Gone'}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/partners/{name}/test:
    post:
      tags: [clicks]
      operationId: testPartner
      summary: Send a partner a made-up sale
      description: |
        Scope `manage`. The leader sends it like a real sale, with the click ID `test`, and an order
        number and ID that begin with `test-`. Nothing is counted or stored.
      parameters:
        - {name: name, in: path, required: true, description: The partner's name, schema: {type: string}}
      responses:
        '200':
          description: What was sent, and the partner's response, whatever it is
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [method, url, form, status, answer]
                properties:
                  method: {type: string, enum: [GET, POST]}
                  url: {type: string, description: The URL that was called}
                  form: {type: string, description: The body of a POST}
                  status: {type: integer, description: 'Status of the response; 0: there was none'}
                  answer: {type: string, description: 'The beginning of the response, or why there was none'}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/conversions:
    get:
      tags: [clicks]
      operationId: listConversions
      summary: List leads and sales, newest first, or export all of them
      description: |
        Scope `clicks:read`. Each conversion is listed once, in its current version, and sorted by when it was
        first reported. `link`, `slug`, `prefix`, `tag` and `domain` refer to links as they are now. A token
        that is bound to links sees only its own conversions, without authors or the names of other partners.

        The formats `csv`, `xlsx` and `ndjson` stream all matching conversions; if that fails, the response is
        truncated. A table has a column for each dimension of the click. In CSV, text that a spreadsheet would
        take for a formula gets a leading apostrophe. A workbook has amounts as numbers and times as dates, and
        continues on another sheet after 1,048,575 rows.

        During an upgrade from a release without the ledger, the response is 409 `upgrade-pending`, and then 503
        `stale` until the ledger is complete.
      parameters:
        - {name: since, in: query, description: 'First reported at or after this: a time, a day such as 2026-11-20 in `tz`, or how long ago, such as 36h or 7d', schema: {type: string}}
        - {name: until, in: query, description: First reported before this; written like `since`, schema: {type: string}}
        - {name: tz, in: query, description: 'Time zone of days, and of the times in CSV and xlsx, such as Europe/Berlin', schema: {type: string, default: UTC}}
        - {name: link, in: query, description: 'Only those of this link, named as in reports: SLUG or HOST/SLUG', schema: {type: string}}
        - {name: slug, in: query, description: Only those of links with this slug, schema: {type: string}}
        - {name: prefix, in: query, description: Only those of links whose slugs begin with this, schema: {type: string}}
        - {name: tag, in: query, description: Only those of links with this tag, schema: {type: string}}
        - {name: domain, in: query, description: Only those of links of this domain, schema: {type: string}}
        - {name: partner, in: query, description: 'Only those of this partner, or with `(none)`, of no partner', schema: {type: string}}
        - {name: status, in: query, description: Only those whose current status is this, schema: {$ref: '#/components/schemas/ConversionStatus'}}
        - {name: txid, in: query, description: 'Only those with this order number or other ID; a leading # may be left out', schema: {type: string}}
        - {name: click_id, in: query, description: Only those of this click, schema: {type: string}}
        - {name: search, in: query, description: 'Like `click_id` if that click has a conversion, and otherwise like `txid`', schema: {type: string}}
        - {name: store, in: query, description: Only the orders of the store with this name, schema: {type: string}}
        - {name: held, in: query, description: Only those whose `review` is pending, schema: {type: boolean, default: false}}
        - {name: totals, in: query, description: 'Add `totals` to a page in JSON. This reads all matching conversions', schema: {type: boolean, default: false}}
        - {name: limit, in: query, description: 'In JSON, at most 1,000 and by default 100. The other formats have no limit unless you set one', schema: {type: integer, minimum: 1}}
        - {name: cursor, in: query, description: '`next_cursor` of the previous page', schema: {type: string}}
        - {name: format, in: query, schema: {type: string, enum: [json, csv, xlsx, ndjson], default: json}}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200':
          description: A page, or a file
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [conversions, next_cursor]
                properties:
                  conversions: {type: array, items: {$ref: '#/components/schemas/LedgerConversion'}}
                  next_cursor: {type: [string, 'null'], description: null on the last page}
                  totals:
                    type: object
                    description: 'Sums of the current versions on all pages. Unlike in reports, a refund counts in the period of its sale'
                    additionalProperties: false
                    required: [leads, sales, rejected, revenue, pending_revenue, commission]
                    properties:
                      leads: {type: integer}
                      sales: {type: integer}
                      rejected: {type: integer}
                      revenue: {type: object, description: 'Of leads and sales, as exact decimals by currency', additionalProperties: {type: string}}
                      pending_revenue: {type: object, description: The part of `revenue` that comes from leads, additionalProperties: {type: string}}
                      commission: {type: object, description: Including commissions that are held, additionalProperties: {type: string}}
                      converted: {$ref: '#/components/schemas/Converted'}
            text/csv: {schema: {type: string}}
            application/x-ndjson: {schema: {type: string}}
            application/vnd.openxmlformats-officedocument.spreadsheetml.sheet: {schema: {type: string}}
        default: {$ref: '#/components/responses/Problem'}
    post:
      tags: [clicks]
      operationId: addConversion
      summary: Add a lead or sale by hand
      description: |
        Scope `manage`. The conversion is booked like a postback, with the name of the caller's token. If the click
        already has a conversion with this `txid`, nothing changes: the response is 200 if it has the same values,
        and otherwise 409 `exists`.

        Without a `click_id`, give a `partner` or a link, and a `txid` that no other conversion has. The
        conversion gets a placeholder as its click ID, like an order with only a coupon.

        If a store has reported an order with that `txid` as its number or ID, the sale is that order, and is credited
        as by `POST /v1/stores/{name}/credit`. The store's status and amount hold, and `notices` says if yours differ.
        The response is 409 `exists` if the order belongs to another partner or if you give a `click_id` that isn't
        the order's, and 400 if several orders have the number.
      requestBody:
        required: true
        content:
          application/json:
            example: {click_id: CLICK_ID, txid: '1042', payout: '19.90', currency: EUR}
            schema:
              type: object
              additionalProperties: false
              properties:
                click_id: {type: string, description: A click within the conversion window}
                partner: {type: string, description: The partner to credit}
                slug: {type: string, description: 'The link to credit, together with its partner'}
                domain: {type: string, description: 'The domain of that link; absent means `*`'}
                match: {type: string, description: '`regex` if that link is a regular expression'}
                txid: {type: string, maxLength: 128, description: Order number}
                status: {$ref: '#/components/schemas/ConversionStatus'}
                payout: {type: [string, number], description: 'Such as "12.50"; required for a sale, which is the default status'}
                currency: {type: string, description: 'ISO 4217; absent means `default_currency`'}
      responses:
        '200': {$ref: '#/components/responses/LedgerConversion'}
        '201': {$ref: '#/components/responses/LedgerConversion'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/conversions/{click_id}:
    parameters:
      - {name: click_id, in: path, required: true, schema: {type: string}}
      - {name: txid, in: query, allowEmptyValue: true, description: 'Order number or other ID, which may be empty; needed if the click has several conversions', schema: {type: string}}
    get:
      tags: [clicks]
      operationId: getConversion
      summary: Show a conversion with its versions
      description: Scope `clicks:read`.
      parameters:
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200': {$ref: '#/components/responses/LedgerConversion'}
        default: {$ref: '#/components/responses/Problem'}
    patch:
      tags: [clicks]
      operationId: correctConversion
      summary: Correct a conversion by hand
      description: |
        Scope `manage`. Adds a version with the name of the caller's token, unless nothing changes, and notifies
        sinks and partners. Fields that are left out keep their values. It also works after the conversion window.
      requestBody:
        required: true
        content:
          application/merge-patch+json:
            example: {status: rejected}
            schema: {$ref: '#/components/schemas/ConversionCorrection'}
          application/json: {schema: {$ref: '#/components/schemas/ConversionCorrection'}}
      responses:
        '200': {$ref: '#/components/responses/LedgerConversion'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/conversions/{click_id}/review:
    post:
      tags: [clicks]
      operationId: reviewConversion
      summary: Approve or reject a commission that is held for review
      description: |
        Scope `manage`. A rejected sale keeps its revenue. A later review replaces an earlier one. The response is 409
        `statement-state` for a conversion that was never held. A sale that is held without a partner (`click_lost`)
        can't be approved: credit it, or reject it to leave it without one.
      parameters:
        - {name: click_id, in: path, required: true, schema: {type: string}}
        - {name: txid, in: query, allowEmptyValue: true, description: Needed if the click has several conversions, schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object, additionalProperties: false, required: [decision], properties: {decision: {type: string, enum: [approved, rejected]}}}
      responses:
        '200': {$ref: '#/components/responses/LedgerConversion'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/conversions/{click_id}/credit:
    post:
      tags: [clicks]
      operationId: creditConversion
      summary: Move a conversion to another partner, or to none
      description: |
        Scope `manage`. The sale earns the partner's commission, and no later event or edit changes its partner. If the
        previous partner has been paid, their next statement gets a negative line. The decision is recorded in the history.
      parameters:
        - {name: click_id, in: path, required: true, schema: {type: string}}
        - {name: txid, in: query, allowEmptyValue: true, description: Needed if the click has several conversions, schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json:
            example: {partner: podcast}
            schema: {type: object, additionalProperties: false, required: [partner], properties: {partner: {type: string, description: Empty for no partner}}}
      responses:
        '200': {$ref: '#/components/responses/LedgerConversion'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/statements:
    get:
      tags: [clicks]
      operationId: listStatements
      summary: Show what each partner has earned in a month
      description: |
        Scope `reports:read`. Lists the partners that have a commission, and all others, even deleted ones, that
        have lines or a payment in this month or any unpaid month. A file has a row for each partner and currency.
      parameters:
        - {name: month, in: query, description: 'A month such as 2026-11; the default is the current one', schema: {type: string}}
        - {name: format, in: query, schema: {type: string, enum: [json, csv, xlsx], default: json}}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200': {$ref: '#/components/responses/StatementList'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/statements/pay:
    post:
      tags: [clicks]
      operationId: payStatements
      summary: Mark the statements of several partners as paid
      description: Scope `manage`. Works like `POST /v1/statements/{partner}/pay`, and marks either all of the named partners or none. Beyond 100,000 lines, it checks them all and then marks them in groups, by name; if an amount changes in between, the error names the last partner that was marked.
      requestBody:
        required: true
        content:
          application/json:
            example: {month: '2026-11', payable: {podcast: {EUR: '20.00'}}}
            schema:
              type: object
              additionalProperties: false
              required: [month, payable]
              properties:
                month: {type: string}
                payable: {type: object, additionalProperties: {$ref: '#/components/schemas/Amounts'}, description: 'For each partner to pay, `total.payable` of its statement'}
                reference: {type: string, maxLength: 200}
      responses:
        '200': {$ref: '#/components/responses/StatementList'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/statements/{partner}:
    get:
      tags: [clicks]
      operationId: getStatement
      summary: Show a partner's statement with its lines
      description: |
        Scope `reports:read`. A partner's token sees only its own. The partner may have been deleted.
        Lines are sorted by sale, in the order in which
        the sales were first reported. `total` always covers the whole statement. A file has all lines; if reading
        them fails, the response is truncated. If the statement is paid or reopened between two pages, the response
        is 409 `statement-state`.
      parameters:
        - {name: partner, in: path, required: true, schema: {type: string}}
        - {name: month, in: query, description: 'A month such as 2026-11; the default is the current one', schema: {type: string}}
        - {name: held_for, in: query, description: Only the lines that are held for this reason, schema: {type: string, enum: [review, click, period]}}
        - {name: limit, in: query, description: Only for JSON, schema: {type: integer, minimum: 1, maximum: 10000, default: 1000}}
        - {name: cursor, in: query, description: '`next_cursor` of the previous page', schema: {type: string}}
        - {name: format, in: query, schema: {type: string, enum: [json, csv, xlsx], default: json}}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200': {$ref: '#/components/responses/Statement'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/statements/{partner}/months:
    get:
      tags: [clicks]
      operationId: listStatementMonths
      summary: List all statements of a partner, with their total
      description: Scope `reports:read`. A partner's token sees only its own. Months without lines are left out.
      parameters:
        - {name: partner, in: path, required: true, schema: {type: string}}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200':
          description: The statements, newest first
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [total, statements, owed, time_zone]
                properties:
                  owed: {$ref: '#/components/schemas/Owed'}
                  time_zone: {type: string, description: 'The time zone in which months begin; see the setting `statement_time_zone`'}
                  total: {$ref: '#/components/schemas/StatementTotals'}
                  statements: {type: array, items: {$ref: '#/components/schemas/Statement'}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/statements/{partner}/pay:
    post:
      tags: [clicks]
      operationId: payStatement
      summary: Mark a statement as paid
      description: |
        Scope `manage`. Freezes the statement, and records the name of the caller's token. Lines that are held move to
        the partner's next open month, and so do the lines of a currency whose payable sum is negative. The response is
        409 `statement-state` if the statement is already paid, has no lines, or has other payable amounts by now.
      parameters:
        - {name: partner, in: path, required: true, schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json:
            example: {month: '2026-11', payable: {EUR: '20.00'}}
            schema:
              type: object
              additionalProperties: false
              required: [month, payable]
              properties:
                month: {type: string}
                payable: {$ref: '#/components/schemas/Amounts', description: '`total.payable` as the payer saw it'}
                reference: {type: string, maxLength: 200, description: 'Such as the number of a bank transfer. The partner can see it'}
      responses:
        '200': {$ref: '#/components/responses/Statement'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/statements/{partner}/reopen:
    post:
      tags: [clicks]
      operationId: reopenStatement
      summary: Take back a payment that was marked by mistake
      description: |
        Scope `manage`. The lines become payable again, and the unpaid lines that went to later months because of the
        payment return. The response is 409 `statement-state` if the statement is not paid.
      parameters:
        - {name: partner, in: path, required: true, schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json:
            example: {month: '2026-11'}
            schema: {type: object, additionalProperties: false, required: [month], properties: {month: {type: string}}}
      responses:
        '200': {$ref: '#/components/responses/Statement'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/payouts:
    get:
      tags: [clicks]
      operationId: listPayouts
      summary: List the payouts, newest first
      description: Scope `manage`.
      parameters:
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200':
          description: The payouts, without their items
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [payouts]
                properties:
                  payouts: {type: array, items: {$ref: '#/components/schemas/Payout'}}
        default: {$ref: '#/components/responses/Problem'}
    post:
      tags: [clicks]
      operationId: createPayout
      summary: Export what is payable through PayPal or Wise
      description: |
        Scope `manage`. Reserves the payable lines of all months, for the partners whose payout details name the service.
        Until the payout is marked as paid or canceled, these partners are left out of other payouts, and their
        statements can't be marked as paid. With `dry_run`, or if there is nothing to pay, no payout is created, and
        the response is a 200 without an `id`.
      parameters:
        - {name: dry_run, in: query, description: Only show the amounts, schema: {type: boolean}}
      requestBody:
        required: true
        content:
          application/json:
            example: {service: paypal, minimum: {USD: '25'}}
            schema:
              type: object
              additionalProperties: false
              required: [service]
              properties:
                service: {type: string, enum: [paypal, wise, bank]}
                through: {type: string, description: 'The cut-off date, such as 2026-11-30. What was earned later stays owed'}
                minimum: {$ref: '#/components/schemas/Amounts'}
      responses:
        '200': {$ref: '#/components/responses/Payout'}
        '201': {$ref: '#/components/responses/Payout'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/payouts/{id}:
    get:
      tags: [clicks]
      operationId: getPayout
      summary: Show a payout
      description: Scope `manage`.
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200': {$ref: '#/components/responses/Payout'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/payouts/{id}/file:
    get:
      tags: [clicks]
      operationId: getPayoutFile
      summary: Download the file for one currency of a payout
      description: |
        Scope `manage`. The response is 409 `statement-state` if the payout isn't pending, or if the payout details of
        a partner in the file have changed since it was created.
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
        - {name: currency, in: query, required: true, description: One of those in `total`, schema: {type: string}}
        - {name: decimal_comma, in: query, description: 'For PayPal accounts that expect amounts like `12,50`', schema: {type: boolean}}
      responses:
        '200':
          description: The file to upload to the service
          content:
            text/csv:
              schema: {type: string}
        default: {$ref: '#/components/responses/Problem'}

  /v1/payouts/{id}/pay:
    post:
      tags: [clicks]
      operationId: payPayout
      summary: Mark a payout as paid
      description: |
        Scope `manage`. Records each exported amount as a payment in its partner's account.
        Repeating the call changes nothing. The response is 409 `statement-state` if the payout was canceled.
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json:
            example: {reference: batch 4711}
            schema: {type: object, additionalProperties: false, properties: {reference: {type: string, maxLength: 200}}}
      responses:
        '200': {$ref: '#/components/responses/Payout'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/payouts/{id}/cancel:
    post:
      tags: [clicks]
      operationId: cancelPayout
      summary: Cancel a payout whose files weren't sent
      description: Scope `manage`. Repeating the call changes nothing. The response is 409 `statement-state` if the payout is paid.
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
      responses:
        '200': {$ref: '#/components/responses/Payout'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/payouts/{id}/return:
    post:
      tags: [clicks]
      operationId: returnTransfer
      summary: Record that one transfer of a paid payout came back
      description: Scope `manage`. Only that amount is owed again. Repeating the call changes nothing.
      parameters:
        - {name: id, in: path, required: true, schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json:
            example: {partner: mia, currency: EUR}
            schema:
              type: object
              additionalProperties: false
              required: [partner, currency]
              properties:
                partner: {type: string}
                currency: {type: string}
                reference: {type: string, maxLength: 200}
      responses:
        '200': {$ref: '#/components/responses/Payout'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/statements/{partner}/payments:
    post:
      tags: [clicks]
      operationId: recordPayment
      summary: Record a payment of any amount
      description: Scope `manage`. A difference to what was owed stays in the balance. The response is the current statement.
      parameters:
        - {name: partner, in: path, required: true, schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json:
            example: {amount: '110.00', currency: USD, reference: transfer 4711}
            schema:
              type: object
              additionalProperties: false
              required: [amount, currency]
              properties:
                amount: {type: string, description: Negative for money that came back}
                currency: {type: string}
                date: {type: string, description: 'The day on which it was sent, such as 2026-12-01; today by default'}
                reference: {type: string, maxLength: 200}
      responses:
        '200': {$ref: '#/components/responses/Statement'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/statements/{partner}/adjustments:
    post:
      tags: [clicks]
      operationId: adjustAccount
      summary: Add a bonus or a deduction
      description: Scope `manage`. It is a line that is payable at once. The response is the current statement.
      parameters:
        - {name: partner, in: path, required: true, schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json:
            example: {amount: '50.00', currency: USD, note: Fee for the December post}
            schema:
              type: object
              additionalProperties: false
              required: [amount, currency, note]
              properties:
                amount: {type: string, description: Negative for a deduction}
                currency: {type: string}
                note: {type: string, maxLength: 200, description: The partner sees it}
      responses:
        '200': {$ref: '#/components/responses/Statement'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/stores:
    get:
      tags: [clicks]
      operationId: listStores
      summary: List the connected stores, and what all nodes have received from them
      description: Scope `manage`. Needs no leader.
      responses:
        '200':
          description: All stores, by name
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [stores, missing_nodes]
                properties:
                  stores:
                    type: array
                    items:
                      type: object
                      additionalProperties: false
                      required: [name, kind, has_secret, path, events, optional_events, created_at, revision, waiting, last_event_at, problem]
                      properties:
                        name: {type: string}
                        kind: {$ref: '#/components/schemas/StoreKind'}
                        has_secret: {type: boolean}
                        path: {type: string}
                        events: {type: array, items: {type: string}}
                        optional_events: {type: array, items: {type: string}}
                        optional_events_needed_if: {type: object, additionalProperties: {type: string}}
                        created_at: {type: string, format: date-time}
                        revision: {type: integer}
                        waiting: {type: integer, description: Events that are stored but not booked yet}
                        last_event_at: {type: [string, 'null'], format: date-time, description: When the last event with a valid signature arrived}
                        problem: {type: string, description: 'Why the latest calls failed or events are waiting; empty if all is well'}
                  missing_nodes: {type: array, items: {type: string}, description: 'Nodes that didn''t respond, and whose activity isn''t included'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/stores/{name}:
    parameters:
      - {name: name, in: path, required: true, description: '1 to 64 ASCII letters, digits, dots, hyphens and underscores', schema: {type: string}}
    get:
      tags: [clicks]
      operationId: getStore
      summary: Show a store, the path of its webhook, and the events to subscribe to
      description: Scope `manage`.
      parameters:
        - {$ref: '#/components/parameters/If-None-Match'}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200': {$ref: '#/components/responses/Store'}
        '304': {$ref: '#/components/responses/NotModified'}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    put:
      tags: [clicks]
      operationId: putStore
      summary: Connect a store, or change its secret
      description: Scope `admin`. There can be 1,000 stores. 503 until all nodes run a version that supports stores.
      parameters:
        - {$ref: '#/components/parameters/wait'}
        - {$ref: '#/components/parameters/If-Match'}
        - {$ref: '#/components/parameters/If-None-Match'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [kind]
              properties:
                kind: {$ref: '#/components/schemas/StoreKind'}
                secret:
                  type: [string, 'null']
                  maxLength: 512
                  description: |
                    The secret with which the store signs its events. It is stored encrypted. If it is left out or empty, a store
                    of the same kind keeps its secret. A store without a secret refuses all events
      responses:
        '200': {$ref: '#/components/responses/Store'}
        '201': {$ref: '#/components/responses/Store'}
        '412': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      tags: [clicks]
      operationId: deleteStore
      summary: Disconnect a store
      description: Scope `admin`. Its conversions stay.
      parameters:
        - {$ref: '#/components/parameters/wait'}
        - {$ref: '#/components/parameters/If-Match'}
      responses:
        '204': {$ref: '#/components/responses/Gone'}
        '404': {$ref: '#/components/responses/Problem'}
        '412': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/stores/{name}/credit:
    post:
      tags: [clicks]
      operationId: creditOrder
      summary: Credit an order to a partner, even if it has no click or coupon
      description: |
        Scope `manage`. Works like `POST /v1/conversions/{click_id}/credit`, for any order that the store has reported.
        The order keeps following the store's payments and refunds. The response is 404 for an unknown order, and 409
        `statement-state` if the order is too old, or if its amount isn't known yet.
      parameters:
        - {name: name, in: path, required: true, schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json:
            example: {order: '#1007', partner: podcast}
            schema:
              type: object
              additionalProperties: false
              required: [order, partner]
              properties:
                order: {type: string, description: 'Its number or ID. If one order''s number is another''s ID, a leading # selects the number'}
                partner: {type: string, description: Empty for no partner}
      responses:
        '200': {$ref: '#/components/responses/LedgerConversion'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/stores/{name}/links:
    get:
      tags: [clicks]
      operationId: listStoreLinks
      summary: List the partners' links whose click ID a store would miss without the shop script
      description: |
        Scope `manage`. WooCommerce needs a UTM parameter in a destination, and Shopify needs the click ID
        within the first 255 characters of its path and query.
      parameters:
        - {name: name, in: path, required: true, description: The store's name, schema: {type: string}}
        - {$ref: '#/components/parameters/min_index'}
        - {$ref: '#/components/parameters/consistent'}
      responses:
        '200':
          description: The first 2,000 such links
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [links, total]
                properties:
                  total: {type: integer, description: The number of such links}
                  links:
                    type: array
                    items:
                      type: object
                      additionalProperties: false
                      required: [domain, slug, match, revision, target, problem]
                      properties:
                        domain: {type: string}
                        slug: {type: string}
                        match: {type: string}
                        revision: {type: integer}
                        target: {type: string, description: A destination that has the problem}
                        problem: {type: string}
                        correction: {type: object, description: The body of a PATCH request that corrects the link; absent if its path is too long}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/stores/{name}/events:
    get:
      tags: [clicks]
      operationId: listStoreEvents
      summary: List a store's latest events on all nodes, and what became of each
      description: |
        Scope `manage`. Needs no leader. Each node keeps the last 1,000 events of each store, and its
        last 20 calls without a valid signature until it restarts.
      parameters:
        - {name: name, in: path, required: true, description: The store's name, schema: {type: string}}
        - {name: outcome, in: query, description: Only events with this outcome, schema: {$ref: '#/components/schemas/StoreEventOutcome'}}
        - {name: order, in: query, description: Only events of the order with this ID or number, schema: {type: string}}
        - {name: limit, in: query, description: The maximum number of events, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
      responses:
        '200':
          description: The events, newest first
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [events, waiting, missing_nodes]
                properties:
                  events: {type: array, items: {$ref: '#/components/schemas/StoreEvent'}}
                  waiting: {type: integer, description: Events of the store that are stored but not booked yet}
                  missing_nodes: {type: array, items: {type: string}, description: 'Nodes that didn''t respond, and whose events are missing'}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/networks:
    get:
      tags: [clicks]
      operationId: listNetworks
      summary: List the affiliate networks and trackers whose postback macros are known
      description: Scope `admin`. A network's postback URL is `/_/postback?token=TOKEN&` on any host of the links, followed by its `query`.
      responses:
        '200':
          description: All networks, by name
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [networks]
                properties:
                  networks:
                    type: array
                    items:
                      type: object
                      additionalProperties: false
                      required: [name, title, click_parameter, query, has_txid, has_currency, note, unconfirmed]
                      properties:
                        name: {type: string}
                        title: {type: string, description: The name as the network writes it}
                        click_parameter: {type: string, description: 'The parameter of the network''s links that carries the click ID, or a description of it'}
                        query: {type: string, description: 'The query of the postback URL, with the network''s macros'}
                        has_txid: {type: boolean, description: Whether the query has an order number}
                        has_currency: {type: boolean, description: Whether the query has a currency}
                        note: {type: string, description: Further instructions; may be empty}
                        unconfirmed: {type: string, description: 'The macros that the network''s documentation doesn''t confirm; may be empty'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/postbacks:
    get:
      tags: [clicks]
      operationId: listPostbacks
      summary: List the postbacks of the last 30 days, newest first
      description: |
        Scope `clicks:read`. Includes refused ones, with the reason. Each node keeps the postbacks
        that it received: up to 64 MiB of refused ones and 64 MiB of others. The oldest are deleted
        first.
      parameters:
        - {name: result, in: query, description: Only those with this result, schema: {$ref: '#/components/schemas/PostbackResult'}}
        - {name: click_id, in: query, description: Only those for this click, schema: {type: string}}
        - {name: since, in: query, description: 'A time such as `2026-11-20` (in UTC) or `2026-11-20T15:00:00Z`, or how long ago, such as `36h` or `7d`', schema: {type: string}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {name: node, in: query, description: Only those received by this node; absent or `all` means every node, schema: {type: string}}
      responses:
        '200':
          description: The postbacks, and the nodes that did not respond
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [postbacks, missing_nodes]
                properties:
                  postbacks: {type: array, items: {$ref: '#/components/schemas/Postback'}}
                  missing_nodes: {type: array, items: {type: string}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/postbacks/{id}/retry:
    post:
      tags: [clicks]
      operationId: retryPostback
      summary: Process a refused postback again
      description: |
        Scope `manage`. The postback is parsed and checked as if its sender had sent it again, so fix
        the cause first. Returns the new result, which can be another refusal.
      parameters:
        - {name: id, in: path, required: true, description: ID of a refused postback, schema: {type: string}}
      responses:
        '200':
          description: The new result
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/Postback'}}}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/sinks:
    get:
      tags: [clicks]
      operationId: listSinks
      summary: List the sinks
      description: Scope `clicks:read`.
      parameters:
        - {$ref: '#/components/parameters/node'}
      responses:
        '200':
          description: The sinks of this node, or with `node=all` of every node
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/json:
              schema:
                oneOf:
                  - {$ref: '#/components/schemas/NodeSinks'}
                  - type: object
                    additionalProperties: false
                    required: [nodes, missing_nodes]
                    properties:
                      nodes: {type: array, items: {$ref: '#/components/schemas/NodeSinks'}}
                      missing_nodes: {type: array, items: {type: string}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/sinks/{name}:
    parameters:
      - {$ref: '#/components/parameters/sink'}
      - {$ref: '#/components/parameters/node'}
    delete:
      tags: [clicks]
      operationId: forgetSink
      summary: Forget a sink that is no longer configured
      description: |
        Scope `admin`. Returns its final counts. A new sink with the same name starts from scratch.
        Dead letters stay on the node's disk, in a file with `forgotten` in its name.
      responses:
        '200': {$ref: '#/components/responses/ToldSink'}
        '404': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/sinks/{name}/pause:
    parameters:
      - {$ref: '#/components/parameters/sink'}
      - {$ref: '#/components/parameters/node'}
    post:
      tags: [clicks]
      operationId: pauseSink
      summary: Pause a sink; the log keeps the waiting records
      description: Scope `admin`.
      responses:
        '200': {$ref: '#/components/responses/ToldSink'}
        '404': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/sinks/{name}/resume:
    parameters:
      - {$ref: '#/components/parameters/sink'}
      - {$ref: '#/components/parameters/node'}
    post:
      tags: [clicks]
      operationId: resumeSink
      summary: Resume a sink
      description: Scope `admin`.
      responses:
        '200': {$ref: '#/components/responses/ToldSink'}
        '404': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/sinks/{name}/rewind:
    parameters:
      - {$ref: '#/components/parameters/sink'}
      - {$ref: '#/components/parameters/node'}
    post:
      tags: [clicks]
      operationId: rewindSink
      summary: Ship records again, from an offset or a time
      description: |
        Scope `admin`. The destination can recognize repeated records by their ID. Each node has its
        own offsets, so `node=all` needs a time.
      requestBody:
        required: true
        content:
          application/json:
            example: {time: '2026-11-20T15:00:00Z'}
            schema:
              type: object
              additionalProperties: false
              minProperties: 1
              maxProperties: 1
              properties:
                offset: {type: integer, minimum: 1, description: The first record to ship}
                time: {type: string, format: date-time, description: 'Ship records from this time on, by the node''s clock; if that was set back, use an offset'}
      responses:
        '200': {$ref: '#/components/responses/ToldSink'}
        '404': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/sinks/{name}/redrive:
    parameters:
      - {$ref: '#/components/parameters/sink'}
      - {$ref: '#/components/parameters/node'}
    post:
      tags: [clicks]
      operationId: redriveSink
      summary: Send the dead letters again
      description: |
        Scope `admin`. Takes up to two minutes; `redriven` in the response has the results. Repeat
        the call if some are `left`.
      responses:
        '200': {$ref: '#/components/responses/ToldSink'}
        '404': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /livez:
    get:
      tags: [node]
      operationId: livez
      summary: Whether the process runs
      security: []
      responses:
        '200': {$ref: '#/components/responses/Status'}
        default: {$ref: '#/components/responses/Problem'}

  /readyz:
    get:
      tags: [node]
      operationId: readyz
      summary: Whether this node should get visitors
      description: |
        A node doesn't need a leader to be ready, except when it joins: then it is ready once it has
        all links. After a restart, a node waits up to 5 s for writes that it missed.
      security: []
      parameters:
        - {name: max_stale, in: query, description: 'Not ready if the node last heard from a leader longer ago than this, such as 30s', schema: {type: string}}
      responses:
        '200': {$ref: '#/components/responses/Status'}
        '503': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

  /metrics:
    get:
      tags: [node]
      operationId: metrics
      summary: Metrics for Prometheus
      description: Scope `links:read` or `clicks:read`.
      responses:
        '200':
          description: Prometheus' text format 0.0.4, whatever the client asks for
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            text/plain: {schema: {type: string}}
        default: {$ref: '#/components/responses/Problem'}

  /docs:
    get:
      tags: [node]
      operationId: getReference
      summary: This document as a web page
      security: []
      responses:
        '200': {description: The page, content: {text/html: {schema: {type: string}}}}
        '304': {description: 'Not changed, according to its `ETag`'}
        default: {$ref: '#/components/responses/Problem'}

  /openapi.yaml:
    get:
      tags: [node]
      operationId: openapi
      summary: This document
      description: No token needed. Browsers get it as plain text
      security: []
      responses:
        '200':
          description: OpenAPI 3.1
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/yaml: {}
            text/plain: {}
        default: {$ref: '#/components/responses/Problem'}

  /debug/pprof/:
    get:
      tags: [node]
      operationId: profileIndex
      summary: Profiles, as a page
      description: Scope `admin`.
      responses:
        '200':
          description: HTML
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            text/html: {schema: {type: string}}
        default: {$ref: '#/components/responses/Problem'}

  /debug/pprof/{profile}:
    get:
      tags: [node]
      operationId: profile
      summary: One profile of this process
      description: Scope `admin`. The other parameters are those of Go's net/http/pprof
      parameters:
        - name: profile
          in: path
          required: true
          schema: {type: string, enum: [allocs, block, goroutine, heap, mutex, profile, symbol, threadcreate, trace]}
        - {name: seconds, in: query, schema: {type: integer}}
        - {name: debug, in: query, schema: {type: integer}}
        - {name: gc, in: query, schema: {type: integer}}
      responses:
        '200':
          description: For go tool pprof or go tool trace, or as text
          headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
          content:
            application/octet-stream: {}
            text/plain: {schema: {type: string}}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}

components:
  securitySchemes:
    token:
      type: http
      scheme: bearer
      description: |
        An admin token, which allows everything on the nodes that have it in `<data-dir>/admin.token`,
        `--admin-token-file` or `TURNOUT_ADMIN_TOKEN`, or a token created with this API, `al_<id>_<secret>`. `admin` includes all other
        scopes, `manage` includes `links:write` and `clicks:read`, and `links:write` includes `links:read`. After ten failed attempts from an address
        within a minute, further ones get a 429.

  parameters:
    skip_column: {name: skip_column, in: query, description: 'Name of a column that has no bearing on the amounts, or its position, as in `#3`. Repeatable', schema: {type: array, items: {type: string}}}
    decimal: {name: decimal, in: query, description: 'The decimal mark, for amounts such as 1,234 if the file doesn''t settle it', schema: {type: string, enum: [point, comma]}}
    total_label: {name: total_label, in: query, description: 'Text that marks a total among rows that look like data, instead of the built-in labels. Repeatable', schema: {type: array, items: {type: string}}}
    ignore_totals: {name: ignore_totals, in: query, description: 'Import the rows even if they don''t add up to the total in the file, or one looks like a total', schema: {type: boolean, default: false}}
    wait:
      name: wait
      in: query
      description: |
        `everywhere`: respond once all nodes show the write, or after 5 seconds.
        `Turnout-Everywhere` says how many milliseconds that took, and `Turnout-Late` which nodes
        didn't have it in time.
      schema: {type: string, enum: [everywhere]}
    min_index:
      name: min_index
      in: query
      description: Wait up to 5 s until this node has applied this index
      schema: {type: integer, format: int64, minimum: 0}
    consistent:
      name: consistent
      in: query
      description: See every write that was confirmed before this call
      schema: {type: boolean, default: false}
    If-Match:
      name: If-Match
      in: header
      description: '`*` or revisions in quotes: 412 if none of them is current'
      schema: {type: string}
    If-None-Match:
      name: If-None-Match
      in: header
      description: 'For reads, revisions in quotes: 304 if one is current. For writes, `*`: 412 if it already exists'
      schema: {type: string}
    file_query:
      name: query
      in: query
      description: 'nginx-map, workers-kv and haproxy-map: what happens to the visitor''s parameters: drop them, like nginx''s return, or append them, like its rewrite. workers-kv and sink also have override, where the visitor''s values win'
      schema: {type: string, enum: [drop, append, override], default: drop}
    file_source:
      name: source
      in: query
      description: 'What keys are compared with. nginx-map: `$uri` (the default), `$request_uri`, `$host$uri` or `$host`; a map block says so itself. haproxy-map: `path`, `base` (host and path) or `host`; by default, an import detects it for each key, and an export writes paths'
      schema: {type: string, enum: [$uri, $request_uri, $host$uri, $host, path, base, host]}
    file_type:
      name: type
      in: query
      description: 'haproxy-map: how HAProxy searches the map; absent means str'
      schema: {type: string, enum: [str, beg, reg]}
    file_value:
      name: value
      in: query
      description: 'workers-kv: where the target is in a value: `url` for the entire value, or `json:FIELD` for a string in a JSON object; absent means url. An import also uses `expiration` and `redirectWithQuery` of that object, and rejects fields that make Sink do anything but redirect to the target'
      schema: {type: string, pattern: '^(url|json:.+)$'}
    file_slug_from:
      name: slug_from
      in: query
      description: 'workers-kv: last_segment if the worker looks up the last segment of the path. An import sets this for the domain'
      schema: {type: string, enum: [path, last_segment], default: path}
    file_case:
      name: case
      in: query
      description: 'workers-kv and haproxy-map: fold if keys are looked up in lower case. An import sets the domain''s `case` accordingly'
      schema: {type: string, enum: [exact, fold], default: exact}
    node:
      name: node
      in: query
      description: A node's ID, or `all`; absent means this node. 503 `no-answer` if the node can't be reached
      schema: {type: string}
    node_id:
      name: id
      in: path
      required: true
      description: The node's ID
      schema: {type: string}
    sink:
      name: name
      in: path
      required: true
      description: The sink's name
      schema: {type: string}

  headers:
    Turnout-Index:
      description: The Raft index that the response reflects at least
      required: true
      schema: {type: integer}
    ETag:
      description: The revision, in quotes
      required: true
      schema: {type: string, pattern: '^"[0-9]+"$'}
    Turnout-Dropped:
      description: Settings that this PUT reset because it left them out; a PATCH leaves them as they are
      schema: {type: string}
    Location:
      description: URL of the new resource
      required: true
      schema: {type: string}

  requestBodies:
    Link:
      required: true
      content:
        application/json:
          schema: {$ref: '#/components/schemas/LinkInput'}
          example: {target: 'https://store.example/summer?cid={click_id}', tags: [summer]}

  responses:
    Mapping:
      description: The mapping
      headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
      content:
        application/json: {schema: {$ref: '#/components/schemas/Mapping'}}
    Payout:
      description: The payout
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Payout'}
    StatementList:
      description: The statements of the month, by partner
      headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            required: [month, total, statements, owed, time_zone]
            properties:
              month: {type: string}
              time_zone: {type: string, description: 'The time zone in which months begin; see the setting `statement_time_zone`'}
              owed: {$ref: '#/components/schemas/Owed', description: To all partners together}
              total: {$ref: '#/components/schemas/StatementTotals'}
              statements: {type: array, items: {$ref: '#/components/schemas/Statement'}}
        text/csv: {schema: {type: string}}
        application/vnd.openxmlformats-officedocument.spreadsheetml.sheet: {schema: {type: string}}
    Statement:
      description: The statement, with a page of its lines
      headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
      content:
        application/json: {schema: {$ref: '#/components/schemas/Statement'}}
        text/csv: {schema: {type: string}}
        application/vnd.openxmlformats-officedocument.spreadsheetml.sheet: {schema: {type: string}}
    LedgerConversion:
      description: The conversion, with its versions
      headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
      content:
        application/json: {schema: {$ref: '#/components/schemas/LedgerConversion'}}
    Session:
      description: Who is signed in
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            required: [by, scopes]
            properties:
              by: {type: string, description: The name under which their changes are recorded}
              scopes: {type: array, items: {$ref: '#/components/schemas/Scope'}}
              public_url: {type: string, description: The setting of that name; absent if unset}
              console_url: {type: string, description: The address of the public console; absent if that is off}
              program_name: {type: string, description: The setting of that name; absent if it isn't set}
              program_payment_terms: {type: string, description: The setting of that name; absent if it isn't set}
              coupon_wins: {type: boolean, description: The setting `conversions.coupon_wins`; absent means false}
              store_kinds: {type: array, items: {type: string}, description: The kinds of the connected stores; absent if there are none}
              coupon_links: {type: boolean, description: 'A Shopify store is connected, so links to it can apply coupons; absent means false'}
              person:
                type: object
                description: Only after single sign-on
                additionalProperties: false
                required: [name, email]
                properties:
                  name: {type: string, description: Empty if the provider sent none}
                  email: {type: string, description: Empty unless the provider has verified it}
              expires_at: {type: string, format: date-time, description: When the session or token ends; absent means never}
              tags: {type: array, description: They can only see links with one of these tags; absent means all, items: {type: string}}
              domains: {type: array, description: They can only see links on one of these domains; absent means all, items: {type: string}}
              partner:
                type: object
                description: The partner that the token is bound to, if any. The fields are those of `Partner`
                additionalProperties: false
                required: [name, tags, links, params, coupons, commission]
                properties:
                  name: {type: string}
                  tags: {type: array, items: {type: string}}
                  links: {type: array, items: {type: string}}
                  params: {type: object, additionalProperties: {type: string}}
                  coupons: {type: array, items: {type: string}}
                  display_name: {type: string, description: Absent if the partner has none}
                  commission:
                    description: The current terms, also if they come from `payout_share`; null if the partner earns nothing
                    oneOf: [{$ref: '#/components/schemas/CommissionTerms'}, {type: 'null'}]
    Problem:
      description: The error, as in RFC 9457. 429, 409 `busy` and most 503s have `Retry-After`, 405 has `Allow`, 401 has `WWW-Authenticate`, and 412 names the header that didn't match in `field`.
      headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
      content:
        application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}
    Link:
      description: The link as stored
      headers:
        Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}
        ETag: {$ref: '#/components/headers/ETag'}
      content:
        application/json: {schema: {$ref: '#/components/schemas/Link'}}
    LinkCreated:
      description: The new link as stored
      headers:
        Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}
        ETag: {$ref: '#/components/headers/ETag'}
        Location: {$ref: '#/components/headers/Location'}
      content:
        application/json: {schema: {$ref: '#/components/schemas/Link'}}
    NotModified:
      description: Not changed
      headers:
        Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}
        ETag: {$ref: '#/components/headers/ETag'}
    Gone:
      description: Deleted
      headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
    Done:
      description: Done
      headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
    Settings:
      description: The settings as stored
      headers:
        Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}
        ETag: {$ref: '#/components/headers/ETag'}
        Turnout-Dropped: {$ref: '#/components/headers/Turnout-Dropped'}
      content:
        application/json: {schema: {$ref: '#/components/schemas/Settings'}}
    DomainSettings:
      description: The domain's settings as stored
      headers:
        Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}
        ETag: {$ref: '#/components/headers/ETag'}
        Turnout-Dropped: {$ref: '#/components/headers/Turnout-Dropped'}
      content:
        application/json: {schema: {$ref: '#/components/schemas/DomainSettings'}}
    Store:
      description: The store
      headers:
        ETag: {$ref: '#/components/headers/ETag'}
        Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}
      content:
        application/json: {schema: {$ref: '#/components/schemas/Store'}}
    Partner:
      description: The partner as stored
      headers:
        Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}
        ETag: {$ref: '#/components/headers/ETag'}
        Turnout-Dropped: {$ref: '#/components/headers/Turnout-Dropped'}
      content:
        application/json: {schema: {$ref: '#/components/schemas/Partner'}}
    Explanation:
      description: What the visitor would get, and why
      headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
      content: {application/json: {schema: {$ref: '#/components/schemas/Explanation'}}}
    Records:
      description: Records, one JSON object per line; each line is a `Record`
      headers:
        Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}
        Turnout-Missing-Nodes:
          description: 'With `node=all`, the nodes whose records are missing; absent if none are'
          schema: {type: string}
      content:
        application/x-ndjson:
          schema:
            type: string
            contentMediaType: application/x-ndjson
            contentSchema: {$ref: '#/components/schemas/Record'}
    ToldSink:
      description: The sink after the call, or with `node=all`, the sink on every node
      headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
      content:
        application/json:
          schema:
            oneOf:
              - {$ref: '#/components/schemas/Sink'}
              - {$ref: '#/components/schemas/ToldSinks'}
    Status:
      description: 'Yes'
      headers: {Turnout-Index: {$ref: '#/components/headers/Turnout-Index'}}
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            required: [status]
            properties:
              status: {type: string, enum: [alive, ready]}

  schemas:
    EraseReceipt: *EraseReceipt
    ClickID:
      type: object
      additionalProperties: false
      required: [id, state, detail, time, node, node_number, link_number, key_id, link]
      properties:
        id: {type: string, description: In lower case}
        state:
          type: string
          enum: [valid, too_old, forged, unknown_key, unsigned]
          description: |
            `valid` IDs are accepted with conversions. `too_old` ones are genuine, but older than
            the conversion window. `unsigned` ones are from before the cluster had keys.
        detail: {type: string, description: The state as a sentence}
        time: {type: string, format: date-time, description: 'Time of the click, in milliseconds'}
        node: {type: string, description: ID of the node that created it; empty if unknown}
        node_number: {type: integer, minimum: 0}
        link_number: {type: integer, minimum: 0, description: 0 if the click wasn't on a link}
        key_id: {type: integer, minimum: 0, maximum: 255}
        link:
          description: Current key of the link; null if it was deleted
          type: [object, 'null']
          additionalProperties: false
          required: [domain, match, slug]
          properties:
            domain: {type: string}
            match: {type: string, enum: [exact, prefix, regex]}
            slug: {type: string}

    ClickKey:
      type: object
      additionalProperties: false
      required: [id, created_at, signs, verifies_until]
      properties:
        id: {type: integer, minimum: 0, maximum: 255}
        created_at: {type: string, format: date-time}
        signs: {type: boolean, description: Whether it signs new click IDs}
        verifies_until: {type: [string, 'null'], format: date-time, description: 'When IDs that it signed stop being accepted, with the current conversion window; null if it signs'}

    Match:
      type: string
      enum: [exact, prefix, regex]
    Format:
      type: string
      description: '`xlsx` and the formats before it can be imported and exported, the others only imported; `auto` detects the format'
      enum: [ndjson, csv, nginx-map, workers-kv, haproxy-map, cloudflare-bulk, xlsx, nginx-server, htaccess, rewrite-map, redirects-file, sink, redirection, nginx, netlify-toml, vercel, nextjs, firebase, auto]
    RedirectStatus:
      type: integer
      enum: [301, 302, 303, 307, 308]
    Scope:
      type: string
      enum: [admin, manage, 'links:write', 'links:read', 'clicks:read', 'reports:read', postback]

    Link:
      type: object
      additionalProperties: false
      required: [domain, slug, match, priority, target, macros, status, enabled, starts_at, expires_at, expired_target, query, referrer_policy, max_age, rules, split, sticky, max_clicks, over_target, fraud, honeypot, tags, note, created_at, updated_at, revision]
      properties:
        domain: {type: string, description: '`*`, a host in punycode, or `*.example.com`'}
        slug: {type: string, minLength: 1, description: At most 512 bytes}
        match: {$ref: '#/components/schemas/Match'}
        priority: {type: integer, description: 'Order among the regex links of a domain, smallest first'}
        target: {type: string, description: At most 8000 bytes; empty if the link has none}
        macros: {type: boolean, description: Whether braces in the targets are macros}
        status: {$ref: '#/components/schemas/RedirectStatus'}
        enabled: {type: boolean}
        starts_at: {type: [string, 'null'], format: date-time}
        expires_at: {type: [string, 'null'], format: date-time}
        expired_target: {type: [string, 'null'], description: Where visitors go after expires_at}
        query: {type: string, enum: [drop, append, override], description: What happens to the visitor's parameters}
        referrer_policy: {type: [string, 'null']}
        max_age: {type: [integer, 'null'], description: How many seconds browsers may cache a 301 or 308}
        rules: {type: array, maxItems: 100, items: {$ref: '#/components/schemas/Rule'}, description: The first rule whose condition matches decides where the visitor goes}
        split: {type: array, maxItems: 100, items: {$ref: '#/components/schemas/Variant'}, description: For visitors that no rule matches}
        sticky: {type: boolean, description: 'Whether visitors always get the same variant; without a split, this applies to one that is added later'}
        max_clicks: {type: [integer, 'null'], description: The exact number of clicks that are redirected}
        over_target: {type: [string, 'null'], description: Where visitors go beyond max_clicks; null means 410}
        fraud: {anyOf: [{$ref: '#/components/schemas/FraudAction'}, {type: 'null'}], description: What happens to fraudulent visits; null means what the policy says}
        honeypot: {type: boolean, description: Whether a visit triggers the fraud signal `honeypot` for its address}
        fallback: {type: [string, 'null'], description: Where visitors go while their target is known to be broken; null means to the target anyway}
        tags: {type: array, maxItems: 32, items: {type: string}}
        note: {type: string, description: 'For those who run the links; empty for a token with `tags` or `domains`'}
        created_at: {type: string, format: date-time}
        updated_at: {type: string, format: date-time}
        revision: {type: integer, minimum: 1, description: Raft index of the last write}
        limit: {$ref: '#/components/schemas/LinkLimit'}
        notices:
          type: array
          items: {type: string}
          description: |
            Only present if there is something to report. In the response to a write: targets that
            were corrected because they didn't make a valid Location, and targets that contain
            `&amp;`. Also in the response to a read: that the rules need something this node can't
            detect, such as cities without a database that has them.
        broken:
          type: array
          description: 'The targets that fail the check of `check_targets`. Only in the response to a read, and absent if there are none. ETag and If-None-Match ignore it'
          items:
            type: object
            additionalProperties: false
            required: [target, reason, since]
            properties:
              target: {type: string, description: As in the link}
              reason: {type: string, description: 'Why, for people, such as `404` or `no such host`'}
              since: {type: string, format: date-time}
    LinkLimit:
      type: object
      description: |
        What happened to the clicks that max_clicks allows: max_clicks = used + leased + forfeited +
        left, unless it was lowered below that. Only returned by GET for a single link, as of the
        nodes' last reports, which they send ten times a second. ETag and If-None-Match ignore it.

        Each node, including replicas, leases more clicks once half of its lease is gone. The node that
        you ask to set a limit waits up to a second for its lease before it answers. A node that dies or is
        removed forfeits what it uses in two to four seconds, or about 16 clicks if that is more; without
        visitors, up to 8 clicks or 3 % of the limit, whichever is more, but at most 1,000. The same applies
        to a restored backup. `turnout recover` forgets leases that only the lost nodes knew about, so there
        may be a few clicks too many. If you prefer a few too many to a few too few, raise max_clicks by what a
        node may forfeit. A disconnected node uses up its lease, and then turns visitors away. It learns about
        a lowered limit when it is back.

        Clicks count only while the link has a limit. The count continues if you replace the link, even with
        an import, or raise, lower or remove max_clicks and set it again. It restarts if you delete the link
        and create it again. A visitor whose parameters make the target too long (414) uses up a click.
      additionalProperties: false
      required: [used, leased, forfeited, left, nodes]
      properties:
        used: {type: integer, minimum: 0, description: Clicks that were redirected}
        leased: {type: integer, minimum: 0, description: Clicks that nodes can redirect without asking}
        forfeited: {type: integer, minimum: 0, description: Clicks leased to nodes that died or were removed before they reported them as used or returned them; nobody knows which of the two they are}
        left: {type: integer, minimum: 0, description: Clicks that aren't leased to a node yet}
        nodes:
          type: array
          description: Nodes that have leases, or have used clicks since they started
          items:
            type: object
            additionalProperties: false
            required: [node, used, leased]
            properties:
              node: {type: string}
              used: {type: integer, minimum: 0, description: Since the node started}
              leased: {type: integer, minimum: 0}
    LinkInput:
      type: object
      description: |
        A link to write. Fields that are null or left out have their defaults. created_at,
        updated_at, revision, limit, broken and notices are accepted and ignored, so that you can
        send back a link that you have read.
      additionalProperties: false
      properties:
        domain: {type: [string, 'null'], description: 'Default `*`'}
        slug: {type: [string, 'null']}
        match: {type: [string, 'null'], enum: [exact, prefix, regex, null], description: 'Default exact; prefix for a slug that ends in `/*`'}
        priority: {type: [integer, 'null'], minimum: -2147483648, maximum: 2147483647, description: Default 0}
        target: {type: [string, 'null'], description: 'Required, unless the link is disabled (visitors get a 410) or has rules (visitors that none of them matches get a 404). Spaces, umlauts and a missing https:// are corrected'}
        macros: {type: [boolean, 'null'], description: Default true}
        status: {type: [integer, 'null'], enum: [301, 302, 303, 307, 308, null], description: Default 302}
        enabled: {type: [boolean, 'null'], description: Default true}
        starts_at: {type: [string, 'null'], format: date-time}
        expires_at: {type: [string, 'null'], format: date-time}
        expired_target: {type: [string, 'null']}
        query: {type: [string, 'null'], enum: [drop, append, override, null], description: Default drop}
        referrer_policy:
          type: [string, 'null']
          enum: [no-referrer, no-referrer-when-downgrade, origin, origin-when-cross-origin, same-origin, strict-origin, strict-origin-when-cross-origin, unsafe-url, null]
        max_age: {type: [integer, 'null'], minimum: 0, maximum: 31536000}
        rules: {type: [array, 'null'], maxItems: 100, items: {$ref: '#/components/schemas/RuleInput'}}
        split: {type: [array, 'null'], maxItems: 100, items: {$ref: '#/components/schemas/Variant'}, description: '2 to 100 variants, at least one of them with a weight above 0; or none'}
        sticky: {type: [boolean, 'null'], description: Default true}
        max_clicks: {type: [integer, 'null'], minimum: 1, maximum: 1000000000000, description: 'null means no limit. If the link has an over_target, a PATCH that removes the limit must also contain "over_target": null'}
        over_target: {type: [string, 'null'], description: Needs max_clicks}
        fraud: {anyOf: [{$ref: '#/components/schemas/FraudActionInput'}, {type: 'null'}]}
        honeypot: {type: [boolean, 'null'], description: Default false}
        fallback: {type: [string, 'null'], description: Only used while the setting `check_targets` is on}
        tags: {type: [array, 'null'], maxItems: 32, items: {type: string, minLength: 1}}
        note: {type: [string, 'null']}
        created_at: {type: [string, 'null'], format: date-time}
        updated_at: {type: [string, 'null'], format: date-time}
        revision: {type: [integer, 'null']}
        limit: {type: [object, 'null'], description: Ignored}
        broken: {type: [array, 'null'], description: Ignored}
        notices: {type: [array, 'null'], items: {type: string}, description: Ignored}

    Rule:
      type: object
      additionalProperties: false
      required: [when, target]
      properties:
        when: {$ref: '#/components/schemas/Condition'}
        target: {type: string, minLength: 1, description: 'Like a link''s target, with the same macros'}
    RuleInput:
      type: object
      additionalProperties: false
      required: [target]
      properties:
        when: {anyOf: [{$ref: '#/components/schemas/Condition'}, {type: 'null'}], description: null or empty matches everybody}
        target: {type: string, minLength: 1}
    Condition:
      type: object
      description: |
        Which visitors match. All fields must match; of each list, one entry. Fields that are null,
        empty or left out are ignored. A field doesn't match if the visitor's value is unknown. Case
        only matters in query. Each list can have 1000 entries; rules and split together can have
        64 KiB.
      additionalProperties: false
      properties:
        country: {type: [array, 'null'], maxItems: 1000, items: {type: string, minLength: 2, maxLength: 2}, description: 'ISO 3166-1 alpha-2 codes, and XK'}
        region: {type: [array, 'null'], maxItems: 1000, items: {type: string}, description: 'ISO 3166-2: `CA`, or with the country, `US-CA`'}
        city: {type: [array, 'null'], maxItems: 1000, items: {type: string, minLength: 1, maxLength: 256}, description: The name in English}
        asn: {type: [array, 'null'], maxItems: 1000, items: {type: integer, minimum: 1, maximum: 4294967295}}
        device: {type: [array, 'null'], maxItems: 1000, items: {type: string}, description: '`desktop`, `mobile`, `tablet`, `tv`, `console`, `watch`, `headset`, `car` or `bot`'}
        os: {type: [array, 'null'], maxItems: 1000, items: {type: string}, description: '`Linux`, `Android`, `macOS`, `Windows`, `FreeBSD`, `OpenBSD`, `NetBSD`, `Solaris`, `Haiku`, `ChromeOS`, `Symbian`, `Series 40`, `BlackBerry`, `Bada`, `Java ME`, `KaiOS`, `Sailfish OS`, `Tizen`, `webOS`, `Fuchsia`, `HarmonyOS`, `iOS`, `watchOS`, `tvOS`, `visionOS`, `Windows Phone`, `Roku OS`, `VIDAA`, `PlayStation`, `Nintendo`, `Xbox`'}
        browser: {type: [array, 'null'], maxItems: 1000, items: {type: string}, description: '`WebView`, `Safari`, `Android Browser`, `NetFront`, `Gecko`, `Firefox`, `Internet Explorer`, `Chrome`, `Chromium`, `Edge`, `Opera`, `Opera Mini`, `Samsung Internet`, `UC Browser`, `Yandex Browser`, `Yandex`, `Vivaldi`, `Brave`, `DuckDuckGo`, `MIUI Browser`, `Huawei Browser`, `Vivo Browser`, `HeyTap Browser`, `QQ Browser`, `Baidu`, `Sogou Explorer`, `360 Browser`, `2345 Explorer`, `Liebao`, `Quark`, `Whale`, `Silk`, `Coc Coc`, `Puffin`, `Dillo`, `Dolphin`, `Maxthon`, `Aloha`, `Ecosia`, `Avast Browser`, `AVG Browser`, `Phoenix`, `Iron`, `Sleipnir`, `Instabridge`, `Oculus Browser`, `Wolvic`, `Pale Moon`, `SeaMonkey`, `Waterfox`, `LibreWolf`, `Konqueror`, `Falkon`, `Epiphany`, `Midori`, `qutebrowser`, `Lynx`, `w3m`, `Links`, `BlackBerry Browser`, `Nokia Browser`, `Amazon Shopping`, `Netcast`, `Electron`, `Outlook`, `Thunderbird`, `Steam`, `Spotify`, `Google App`, `Bing`, `Facebook`, `Messenger`, `Instagram`, `Threads`, `TikTok`, `Douyin`, `Snapchat`, `Pinterest`, `LinkedIn`, `X`, `Reddit`, `Tumblr`, `WhatsApp`, `Telegram`, `WeChat`, `WeCom`, `QQ`, `Weibo`, `Alipay`, `DingTalk`, `LINE`, `KakaoTalk`, `Naver`, `Zalo`, `VK`, `Odnoklassniki`, `Viber`, `Slack`, `Discord`, `Teams`, `Flipboard`, `Quora`, `Twitch`, `Bluesky`'}
        language: {type: [array, 'null'], maxItems: 1000, items: {type: string}, description: '`en` also matches `en-US`. Each visitor has one language, the one they prefer'}
        query: {$ref: '#/components/schemas/NamedValues'}
        header: {$ref: '#/components/schemas/NamedValues'}
        cidr: {type: [array, 'null'], maxItems: 1000, items: {type: string}, description: Networks or addresses}
        referrer_host: {type: [array, 'null'], maxItems: 1000, items: {type: string}, description: 'A host, `*.example.com` for its subdomains, `*` for any, or an empty string for no referrer'}
        between: {type: [array, 'null'], minItems: 2, maxItems: 2, items: {type: [string, 'null'], format: date-time}, description: From the first time until just before the second; one of them can be null}
        weekday: {type: [array, 'null'], maxItems: 1000, items: {type: string}, description: 'mon, tue, wed, thu, fri, sat or sun, in tz'}
        hours: {type: [array, 'null'], maxItems: 1000, items: {type: string}, description: '`09:00-17:00` in tz; `22:00-06:00` spans midnight. An hour that the clocks skip never comes, and one that they repeat comes twice'}
        tz: {type: [string, 'null'], description: 'IANA time zone of weekday and hours. Default UTC, and within `not` the zone of the condition around it'}
        not: {anyOf: [{$ref: '#/components/schemas/Condition'}, {type: 'null'}], description: A condition that must not match as a whole; ignored if empty. It can't contain another not}
    NamedValues:
      type: [object, 'null']
      description: |
        The accepted values for each name. `["*"]` is any value, `[""]` an empty one, and null means
        that the name must be absent.
      additionalProperties: {type: [array, 'null'], minItems: 1, maxItems: 1000, items: {type: string, maxLength: 256}}
    Variant:
      type: object
      additionalProperties: false
      required: [target, weight]
      properties:
        id:
          type: [integer, 'null']
          minimum: 0
          maximum: 1000000000
          description: >-
            Identifies the variant in records, reports and `{variant}`, and determines which visitors get it. Responses always have it. Without it, a variant
            continues the stored one with the same name or target, or else gets an ID that the link has never used. If no variant has this field, one
            that takes the place of a stored variant keeps that variant's ID; null prevents that.
        name: {type: string, maxLength: 100, description: 'Optional, and unique within the split. A variant that is sent without id and name keeps its name'}
        target: {type: string, minLength: 1, description: 'Like a link''s target, with the same macros'}
        weight: {type: integer, minimum: 0, maximum: 1000000, description: Its share of the visitors is its part of the sum of all weights; 0 means nobody}
    FraudAction:
      type: object
      additionalProperties: false
      required: [action, target]
      properties:
        action: {type: string, enum: [flag, reroute, block]}
        target: {type: [string, 'null'], description: Only for reroute}
    FraudActionInput:
      type: object
      additionalProperties: false
      properties:
        action: {type: [string, 'null'], enum: [flag, reroute, block, null], description: 'Default flag: the visitor notices nothing, and isn''t counted. block returns 403'}
        target: {type: [string, 'null'], description: 'Required for reroute, and rejected for other actions: a PATCH that changes the action from reroute must also contain "target": null'}

    Settings:
      type: object
      additionalProperties: false
      required: [default_target, default_status, case, slug_from, prefetch, allowed_schemes, allowed_target_hosts]
      properties:
        default_target: {type: [string, 'null'], description: Where paths without a link redirect to; null means 404}
        default_status: {$ref: '#/components/schemas/RedirectStatus'}
        case: {type: string, enum: [fold, exact], description: '`fold`: a slug in lower case also matches other spellings; `exact`: only its own'}
        slug_from: {type: string, enum: [path, last_segment]}
        prefetch: {type: string, enum: [deny, serve], description: 'What a browser gets when it prefetches a link. `deny`: 503, so that it asks again when the visitor clicks; `serve`: the redirect, but then it may not ask again, and the visit isn''t a click'}
        allowed_schemes: {type: array, items: {type: string}, description: In lower case; http and https are always allowed}
        public_url: {type: string, description: 'Where visitors open links, such as `https://go.example.com`; absent if unset'}
        statement_time_zone: {type: string, description: 'Time zone in which the months of statements begin; absent means UTC'}
        allowed_target_hosts: {type: array, items: {type: string}, description: 'Hosts or `*.example.com`; empty means any'}
        conversions: {$ref: '#/components/schemas/ConversionSettings'}
        fraud: {$ref: '#/components/schemas/FraudPolicy'}
        alerts: {$ref: '#/components/schemas/AlertSettings'}
        check_targets: {type: string, description: 'How often the leader checks whether targets still respond, such as `24h`; absent means never'}
        private_networks: {type: array, items: {type: string}, description: 'Private networks that nodes may contact to check targets, notify partners and post alerts; absent means none'}
        sso: {$ref: '#/components/schemas/SSOSettings'}
        geoip: {$ref: '#/components/schemas/GeoIPSettings'}
        history_days: {type: integer, minimum: 0, maximum: 3650, description: How many days changes are kept; 0 means none are. Absent means 90}
        copy_clicks: {type: boolean, description: Whether each node's clicks and counts have a copy on another node. Absent means true}
        public_console: {type: boolean, description: 'The console is served at `public_url` and `/_/console/`; absent means false'}
        program_name: {type: string, description: Name of the partner program; absent if it has none}
        program_payment_terms: {type: string, description: When partners are paid; absent if it isn't set}
        public_partner_page: {type: boolean, description: 'The partner page is served at `public_url` and `/_/partner/`; absent means false'}
        partner_page_host: {type: string, description: 'Host name on which the visitors'' ports serve the partner page instead of links; absent means none'}
        acme: {$ref: '#/components/schemas/AuthoritySettings'}
    SettingsInput:
      type: object
      additionalProperties: false
      properties:
        default_target: {type: [string, 'null']}
        default_status: {type: [integer, 'null'], enum: [301, 302, 303, 307, 308, null], description: Default 302}
        case: {type: [string, 'null'], enum: [fold, exact, null], description: Default fold}
        slug_from: {type: [string, 'null'], enum: [path, last_segment, null], description: Default path}
        prefetch: {type: [string, 'null'], enum: [deny, serve, null], description: Default deny}
        allowed_schemes: {type: [array, 'null'], maxItems: 32, items: {type: string}}
        public_url: {type: [string, 'null'], description: 'Where visitors open links: a scheme, a host and optionally a port. The scheme defaults to https. The console and the command line use it to show addresses; it doesn''t affect redirects'}
        statement_time_zone: {type: [string, 'null'], description: 'Time zone in which the months of statements begin, such as `America/New_York`. Default UTC. A change moves the sales on open statements to their new months, and changes no paid statement'}
        allowed_target_hosts: {type: [array, 'null'], maxItems: 1000, items: {type: string}}
        conversions:
          oneOf: [{$ref: '#/components/schemas/ConversionSettings'}, {type: 'null'}]
        fraud:
          oneOf: [{$ref: '#/components/schemas/FraudPolicy'}, {type: 'null'}]
        check_targets:
          type: [string, 'null']
          description: |
            1s to 30d, such as `24h`; null, the default, means never, and clears the list of broken targets.

            A whole host fails if its name doesn't resolve, it refuses the connection or doesn't respond within
            10 s, or its certificate has expired or is for another name. One URL fails with 404, 410, or 500 and
            above, even after up to 5 redirects. Nothing else fails, such as 401, 403 or a certificate from an
            unknown authority. Some shops answer bots with a 503 or not at all, so that counts only if the host
            has responded normally before. If no other host responds either, as behind a firewall, nothing counts.

            The leader checks at most one target of a host per minute, or per second in `private_networks`,
            and 10,000 an hour in total. If there are more, each hour covers a different random sample, starting
            with links that have a fallback. New links are checked within an hour. If a target contains visitor
            data other than the click ID and sub-IDs, as in `{query.id}` or `{path}`, only its host is checked.
        private_networks: {type: [array, 'null'], maxItems: 100, items: {type: string}, description: 'Such as `10.0.0.0/8`'}
        alerts: {$ref: '#/components/schemas/AlertSettings'}
        public_console: {type: [boolean, 'null'], description: 'Serve the console at `public_url` and `/_/console/`, to people who are signed in. `public_url` must use https'}
        program_name: {type: [string, 'null'], maxLength: 100, description: 'Name of the partner program, which heads the partner page'}
        program_payment_terms: {type: [string, 'null'], maxLength: 500, description: 'A sentence about when you pay, which partners see with their balance'}
        public_partner_page: {type: [boolean, 'null'], description: 'Serve the partner page at `public_url` and `/_/partner/`. `public_url` must use https'}
        partner_page_host: {type: [string, 'null'], description: 'A host name that has no links, such as `partners.example.com`. Over HTTPS, it serves the partner page and the GET routes of tokens that are bound to a partner, and nothing else'}
        copy_clicks: {type: [boolean, 'null'], description: 'Default true. False deletes the copies, so reports lack a node''s clicks while it is down, and for good if its disk is lost'}
        history_days:
          type: [integer, 'null']
          minimum: 0
          maximum: 3650
          description: |
            Default 90. Beyond 20 million changed or deleted links, the oldest are deleted earlier. An old
            version of a link takes about as much disk space as the link, on each node, and no memory.
        acme:
          oneOf: [{$ref: '#/components/schemas/AuthoritySettings'}, {type: 'null'}]
    AuthoritySettings:
      type: object
      description: The certificate authority for domains whose `https` is `auto`
      additionalProperties: false
      properties:
        directory: {type: string, description: 'URL of its ACME directory; by default, that of Let''s Encrypt. For trials, it has https://acme-staging-v02.api.letsencrypt.org/directory; ZeroSSL has https://acme.zerossl.com/v2/DV90'}
        accept_terms: {type: boolean, description: Whether you agree to the authority's terms; no certificates are ordered before. Default false}
        contact: {type: string, description: Email address that the authority may write to; default none}
        external_account:
          type: [object, 'null']
          description: Your account with the authority (EAB), if it requires one. ZeroSSL shows the two keys in its web console
          additionalProperties: false
          properties:
            key_id: {type: string}
            hmac_key: {type: string, description: 'As shown by the authority. It is encrypted immediately; responses contain only the encrypted form, which you can send back'}
    Certificate:
      type: object
      additionalProperties: false
      required: [domain, state]
      properties:
        domain: {type: string}
        state:
          type: string
          enum: [ordered, failed, valid, expired, kept]
          description: '`ordered`: there is none yet; `failed`: there is none yet, and `problem` says why; `valid`: in use, and a `problem` is about its renewal; `kept`: the domain no longer wants one, but it stays in use until it expires'
        issuer: {type: string}
        serial: {type: string, description: Hexadecimal}
        not_before: {type: string, format: date-time}
        not_after: {type: string, format: date-time}
        renew_at: {type: string, format: date-time}
        problem: {type: string}
        action: {type: string, description: What you can do about the problem}
        next_try: {type: string, format: date-time, description: When the node retries; immediately if you ask to renew it}
        needs_terms: {type: boolean, description: 'True if the problem is that `acme.accept_terms` is not set; absent otherwise'}
    ConversionSettings:
      type: object
      description: How sales and leads can be reported, and for how long
      additionalProperties: false
      properties:
        window_days: {type: integer, minimum: 1, maximum: 400, description: How many days after its click a conversion is accepted; default 90. A longer window doesn't bring back what a shorter one deleted}
        allowed_sources: {type: array, maxItems: 1000, items: {type: string}, description: Networks that can report without a token}
        default_currency: {type: string, description: Currency of payouts that don't have one; default USD}
        add_up: {type: boolean, description: 'Add up the sales of a click that have no order number. An equal one within ten minutes counts as a repeat, and those in a second currency are a separate conversion, with the currency as `txid`. Default false: the last one replaces the previous ones'}
        coupon_wins: {type: boolean, description: 'Give an order with one partner''s click and another''s coupon to the coupon''s partner. A change applies only to new orders; absent means false'}
        exchange_rates: {type: object, maxProperties: 200, additionalProperties: {type: string}, description: 'Value of one unit of a currency in the default one, such as `{"EUR": "1.08"}`; reports use it to sort'}
    FraudPolicy:
      type: object
      description: |
        What counts as fraud. A visit gets the points of every signal that it triggers, at most 100. Fields
        that are left out have their defaults.

        The points of `duplicate`, `ua_churn`, `subid_flood` and `rate_net` add up to less than `invalid`,
        unless one of them reaches it alone. For an address with four or more user agents, the same goes for
        `rate_ip` and `rate_ip_link` up to three times their limits, and they don't ban it.

        With `--asn`, a browser in a data center gets `ua_bot` from the fourth link that it opens at one node
        within three seconds, as email scanners do. Previews don't get `datacenter`, since they come from
        there. Each path that a prefix link, a regex link or a default target serves counts as its own link.

        Addresses aren't counted for visitors behind a trusted proxy that sends no `X-Forwarded-For`, or
        behind an untrusted one with a private address that sends it. Behind an untrusted one with a public
        address that sends it, such as a CDN, clicks are at most `suspect`.

        Counts are combined across the cluster within two seconds. Only those below an eighth of a limit, or
        a 32nd for `rate_…`, stay on their node. All reset when a node restarts. A flood on one link is
        detected after 128 visits on one node, or about 150 spread over three.
      additionalProperties: false
      properties:
        enabled: {type: boolean, description: 'false: every visit is valid'}
        suspect: {type: integer, minimum: 1, maximum: 100, description: Visits with at least this score are suspect}
        invalid: {type: integer, minimum: 1, maximum: 100, description: Visits with at least this score are invalid; at least `suspect`}
        action: {type: string, enum: [flag, reroute, block], description: 'What happens to invalid visits, unless their link says otherwise'}
        target: {type: [string, 'null'], description: Where `reroute` sends visitors; can have the macros of a link}
        signals:
          type: object
          additionalProperties: false
          properties:
            banned: {$ref: '#/components/schemas/FraudSignal'}
            blocklist: {$ref: '#/components/schemas/FraudSignal'}
            honeypot: {$ref: '#/components/schemas/FraudSignal'}
            ua_empty: {$ref: '#/components/schemas/FraudSignal'}
            ua_bot: {$ref: '#/components/schemas/FraudSignal'}
            ua_library: {$ref: '#/components/schemas/FraudSignal'}
            ua_preview: {$ref: '#/components/schemas/FraudSignal'}
            rate_ip: {$ref: '#/components/schemas/FraudSignal'}
            rate_ip_link: {$ref: '#/components/schemas/FraudSignal'}
            rate_net: {$ref: '#/components/schemas/FraudSignal'}
            duplicate: {$ref: '#/components/schemas/FraudSignal'}
            ua_churn: {$ref: '#/components/schemas/FraudSignal'}
            subid_flood: {$ref: '#/components/schemas/FraudSignal'}
            asn: {$ref: '#/components/schemas/FraudSignal'}
            datacenter: {$ref: '#/components/schemas/FraudSignal'}
            no_browser_headers: {$ref: '#/components/schemas/FraudSignal'}
            referrer: {$ref: '#/components/schemas/FraudSignal'}
            fast_conversion: {$ref: '#/components/schemas/FraudSignal'}
        allow: {type: array, maxItems: 100000, items: {type: string}, description: Networks that never trigger a signal}
        block: {type: array, maxItems: 100000, items: {type: string}, description: Networks that trigger `blocklist`}
        datacenter_asns: {type: array, maxItems: 10000, items: {type: integer, minimum: 1, maximum: 4294967295}}
        blocked_asns: {type: array, maxItems: 10000, items: {type: integer, minimum: 1, maximum: 4294967295}}
        referrers: {type: array, maxItems: 10000, items: {type: string}, description: 'Hosts that visitors shouldn''t come from, including their subdomains'}
        sub_ids: {type: array, maxItems: 8, items: {type: string}, description: 'Query parameters that name a source; of those that a visit has, the first one counts, by the first 256 bytes of its value'}
        ban_for: {type: string, description: 'How long offending addresses are banned, such as `1h` or `7d`'}
    FraudSignal:
      type: object
      description: Each signal has only the fields that apply to it
      additionalProperties: false
      properties:
        points: {type: integer, minimum: 0, maximum: 100, description: Points that it adds to the score; 0 turns it off}
        over: {type: integer, minimum: 1, maximum: 10000, description: It triggers when its count is higher; at most 250 for `ua_churn`}
        within: {type: string, description: 'The period over which it counts, or for which it applies, such as `10m`'}
        bans: {type: boolean, description: Whether addresses that trigger it are banned}
    PayoutDetails:
      type: object
      description: How a partner is paid
      additionalProperties: false
      required: [method]
      properties:
        method: {type: string, enum: [paypal, wise, other]}
        email: {type: string, maxLength: 254, description: The address of the account; required for paypal and wise}
        holder: {type: [string, 'null'], maxLength: 100, description: 'The account holder, if that isn''t the display name'}
        business: {type: [boolean, 'null'], description: True if the holder is a company}
        details: {type: string, maxLength: 1000, description: 'How to pay, such as an IBAN; required for other'}
    Partner:
      type: object
      description: An influencer or traffic source, with its conversions, its commission and where it is notified
      additionalProperties: false
      required: [url, method, statuses, tags, links, params, payout_share, secret]
      properties:
        url: {type: string, maxLength: 2048, description: 'The URL to call, with macros in its query: {click_id}, {txid}, {payout}, {sub1} and more; empty for no postbacks'}
        method: {type: string, enum: [GET, POST], description: 'POST sends the query as a form'}
        body: {type: string, description: Template of the JSON body; absent means none}
        headers: {type: object, additionalProperties: {type: string}, description: 'Extra headers of the postbacks, with encrypted values; absent means none'}
        statuses: {type: array, items: {type: string, enum: [lead, sale, rejected]}, description: Only conversions with one of these statuses}
        tags: {type: array, items: {type: string}, description: Only conversions whose link has one of these tags; empty means any link}
        links: {type: array, items: {type: string}, description: Only conversions of links with one of these slugs; empty means any}
        params: {type: object, additionalProperties: {type: string}, description: Only conversions of visitors who came with all of these parameters}
        payout_share: {type: string, description: 'Below 100, a commission of this percentage that is rounded down'}
        display_name: {type: string, description: 'The name that people see. Like email, note and payout, it is absent if empty'}
        email: {type: string, description: The partner's email address}
        note: {type: string, description: A note for those who manage partners}
        payout: {$ref: '#/components/schemas/PayoutDetails'}
        payout_set_at: {type: string, format: date-time, description: 'When the payout details were last set, changed or removed'}
        payout_replaced: {type: boolean, description: True if the partner has had other payout details}
        coupons: {type: array, items: {type: string}, description: Codes that credit an order to the partner; absent if there are none}
        commission: {$ref: '#/components/schemas/CommissionTerms'}
        secret: {type: string, description: 'Signs the postbacks: `whsec_` and 24 to 64 bytes in base64; shown encrypted; empty means that they aren''t signed'}
        gives_links: {$ref: '#/components/schemas/GivenLinks'}
    GivenLinks:
      type: array
      description: The existing links that partners gain by this write, or would gain in a dry run. Absent if there are none
      items:
        type: object
        additionalProperties: false
        required: [partner, links, examples]
        properties:
          partner: {type: string}
          links: {type: integer, description: How many}
          examples: {type: array, maxItems: 5, items: {type: string}, description: 'The first few, as SLUG or HOST/SLUG'}
    Amounts: {type: object, additionalProperties: {type: string}, description: Exact decimals by currency}
    StatementTotals:
      type: object
      description: '`commission` equals `held` + `payable` + `paid`'
      additionalProperties: false
      required: [lines, sales, revenue, commission, held, in_review, payable, paid]
      properties:
        lines: {type: integer}
        sales: {type: integer, description: Sales and renewals minus cancellations}
        revenue: {$ref: '#/components/schemas/Amounts'}
        commission: {$ref: '#/components/schemas/Amounts'}
        held: {$ref: '#/components/schemas/Amounts'}
        in_review: {$ref: '#/components/schemas/Amounts', description: The part of `held` that waits for a review}
        payable: {$ref: '#/components/schemas/Amounts'}
        paid: {$ref: '#/components/schemas/Amounts'}
    Owed:
      type: object
      description: What is owed now. These are the totals of the statements of all months that are not paid
      additionalProperties: false
      required: [lines, sales, revenue, commission, held, in_review, payable, paid, months]
      properties:
        lines: {type: integer}
        sales: {type: integer}
        revenue: {$ref: '#/components/schemas/Amounts'}
        commission: {$ref: '#/components/schemas/Amounts'}
        held: {$ref: '#/components/schemas/Amounts'}
        in_review: {$ref: '#/components/schemas/Amounts'}
        payable: {$ref: '#/components/schemas/Amounts'}
        paid: {$ref: '#/components/schemas/Amounts', description: Always empty}
        months: {type: array, items: {type: string}, description: 'Those months, oldest first'}
    StatementRestore:
      type: object
      description: Present if amounts may have been paid after the backup from which the cluster was restored
      additionalProperties: false
      required: [restored_at]
      properties:
        backup_time: {type: string, format: date-time, description: Absent if unknown}
        backup_time_estimated: {type: boolean, description: The backup may be more recent}
        restored_at: {type: string, format: date-time}
    Payee:
      type: object
      description: Where a partner's money goes. Only the scope `manage` sees it
      additionalProperties: false
      required: [name, method, account, changed]
      properties:
        name: {type: string, description: 'The display name, or else the partner''s name'}
        method: {type: string, description: Empty without payout details}
        account: {type: string}
        holder: {type: string}
        business: {type: boolean}
        set_at: {type: string, format: date-time, description: When the payout details were last set}
        changed: {type: boolean, description: 'The details were set after the last payment, or replaced before the first'}
    Payout:
      type: object
      additionalProperties: false
      required: [service, partners, total]
      properties:
        id: {type: string}
        service: {type: string, enum: [paypal, wise, bank]}
        through: {type: string, description: 'The cut-off date, such as 2026-11-30. What was earned later stays owed'}
        status: {type: string, enum: [pending, paid, canceled]}
        created_by: {type: string}
        created_at: {type: string, format: date-time}
        closed_by: {type: string}
        closed_at: {type: string, format: date-time}
        reference: {type: string}
        partners: {type: integer}
        total: {$ref: '#/components/schemas/Amounts'}
        restore: {$ref: '#/components/schemas/StatementRestore'}
        items:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [partner, payee, amount]
            properties:
              partner: {type: string}
              payee: {description: null if the exported details have since been changed or deleted, oneOf: [{$ref: '#/components/schemas/Payee'}, {type: 'null'}]}
              amount: {$ref: '#/components/schemas/Amounts'}
              returned: {type: array, items: {type: string}, description: The currencies whose transfers came back}
        warnings: {type: array, items: {type: string}, description: Transfers that the service may refuse. Only `POST /v1/payouts` lists them}
        left_out:
          type: array
          description: Amounts that stay owed. Only `POST /v1/payouts` lists them
          items:
            type: object
            additionalProperties: false
            required: [partner, name, amount, currency, reason, detail]
            properties:
              partner: {type: string}
              name: {type: string}
              amount: {type: string}
              currency: {type: string}
              reason: {type: string, enum: [held, pending_payout, deleted, no_details, other_method, unsafe_address, negative, currency, below_minimum, after_cutoff, decimals, above_maximum, too_many_lines, full]}
              detail: {type: string, description: The reason in words}
    Payment:
      type: object
      additionalProperties: false
      required: [amount, by, at, reference]
      properties:
        amount: {$ref: '#/components/schemas/Amounts'}
        by: {type: string, description: Who marked the statement as paid; empty for a partner's token}
        at: {type: string, format: date-time}
        reference: {type: string}
        payout: {type: string, description: 'The ID of the payout, if it was part of one. `amount` is negative if it was deducted from other months'}
        exported_at: {type: string, format: date-time, description: When that payout was created}
        covered: {$ref: '#/components/schemas/Amounts', description: The part of the statement that other payments had paid before}
        reopened_by: {type: string}
        reopened_at: {type: string, format: date-time}
    Statement:
      type: object
      additionalProperties: false
      required: [partner, month, status, total, payment, reopened, unpaid_months, owed]
      properties:
        partner: {type: string}
        month: {type: string}
        status: {type: string, enum: [open, paid]}
        total: {$ref: '#/components/schemas/StatementTotals'}
        opening_balance: {$ref: '#/components/schemas/Amounts', description: 'What was earned before the month, including what is held, minus what was paid'}
        closing_balance: {$ref: '#/components/schemas/Amounts', description: '`opening_balance` plus `total.commission`, minus `payments`'}
        payments:
          type: array
          description: The money that was sent or came back in the month, whichever lines it paid
          items:
            type: object
            additionalProperties: false
            required: [amount, currency, date, reference, by, at]
            properties:
              amount: {type: string, description: Negative if the money came back}
              currency: {type: string}
              date: {type: string, format: date-time}
              reference: {type: string}
              by: {type: string, description: Who recorded it; empty for a partner's token}
              at: {type: string, format: date-time, description: When it was recorded}
              payout: {type: string}
              exported_at: {type: string, format: date-time}
              returned: {type: boolean, description: True if it takes back a transfer of the payout}
        payment: {oneOf: [{$ref: '#/components/schemas/Payment'}, {type: 'null'}]}
        reopened: {type: array, items: {$ref: '#/components/schemas/Payment'}, description: 'The last 100 payments that were taken back, oldest first'}
        unpaid_months: {type: array, items: {type: string}, description: Earlier months that have lines and are not paid. They are not part of `total`}
        owed: {$ref: '#/components/schemas/Owed'}
        restore: {$ref: '#/components/schemas/StatementRestore'}
        pending_payout: {type: string, description: 'The ID of a pending payout that includes the partner, if the statement is open'}
        payee: {$ref: '#/components/schemas/Payee'}
        time_zone: {type: string, description: 'The time zone in which months begin; absent in lists'}
        next_cursor: {type: [string, 'null'], description: 'null on the last page; absent in lists'}
        lines:
          type: array
          description: Absent in lists
          items:
            type: object
            additionalProperties: false
            required: [time, kind, click_id, txid, link, order_number, coupon, revenue, currency, rate, commission, commission_currency, status, held_for, held_until]
            properties:
              time: {type: string, format: date-time}
              kind: {type: string, enum: [sale, renewal, refund, correction, review, bonus, deduction]}
              note: {type: string, description: The note of a bonus or deduction}
              click_id: {type: string}
              txid: {type: string}
              link: {type: string, description: Its name at the time of the sale; empty if there was no link}
              order_number: {type: string, description: 'The number that people see, if a store reported one'}
              coupon: {type: string, description: 'The coupon, if it credited the partner instead of a click'}
              revenue: {type: string, description: 'The change in revenue, which is negative for a refund'}
              currency: {type: string}
              rate: {type: string, description: 'Such as "10%" or "5.00 USD"'}
              commission: {type: string, description: The change in commission}
              commission_currency: {type: string}
              status: {type: string, enum: [held, payable, paid]}
              held_for: {type: string, enum: ['', review, click, period], description: 'The sale waits for a review, the click is still being looked for, or the holding period has not ended'}
              held_until: {type: [string, 'null'], format: date-time, description: 'End of the holding period, if there is one'}
    CommissionTerms:
      type: object
      description: What a partner earns for a sale. It has either `percent` or `amount`. A change applies to sales from then on.
      additionalProperties: false
      properties:
        percent: {type: string, description: 'Percentage of the revenue, from 0 to 100. The result is rounded half up to the minor unit of the sale''s currency'}
        amount: {type: string, description: Fixed amount for each sale}
        currency: {type: string, description: 'Currency of `amount`; the default is `default_currency` of the settings'}
        hold_days: {type: integer, minimum: 0, maximum: 365, description: Days after a sale until its commission is payable}
        renewal_months: {type: integer, minimum: 0, maximum: 1200, description: 'Months after the first order of a subscription in which its renewals earn. Absent means all renewals, and 0 means none'}
    PartnerInput:
      type: object
      description: A partner to write; null means the default
      additionalProperties: false
      properties:
        gives_links: {description: 'Ignored, so that a response can be sent back'}
        url: {type: [string, 'null'], maxLength: 2048, description: 'The URL to call, with macros in its query: {click_id}, {txid}, {payout}, {sub1} and more; empty for no postbacks. A partner without `tags`, `links` and `params` gets all clicks if it has a URL and no coupons, and otherwise none'}
        method: {type: [string, 'null'], enum: [GET, POST, null], description: 'POST sends the query as a form'}
        body:
          type: [string, object, array, 'null']
          description: |
            JSON to post instead of the form, in at most 16 KiB. It makes POST the default `method`. Its values can
            have the macros of `url`, which are escaped. To use a macro outside a string, where it becomes a number,
            boolean or string, send the template as a string: `"{\"amount\":{payout}}"`.
        headers: {type: [object, 'null'], maxProperties: 20, additionalProperties: {type: string}, description: 'Extra headers of the postbacks, such as `Authorization`. Values are stored and shown encrypted; send an encrypted value back to keep it'}
        statuses: {type: [array, 'null'], items: {type: string, enum: [lead, sale, rejected]}, description: Only conversions with one of these statuses}
        tags: {type: [array, 'null'], items: {type: string}, description: Only conversions whose link has one of these tags; empty means any link}
        links: {type: [array, 'null'], items: {type: string}, description: Only conversions of links with one of these slugs; empty means any}
        params: {type: [object, 'null'], additionalProperties: {type: string}, description: Only conversions of visitors who came with all of these parameters}
        payout_share: {type: [string, 'null'], description: 'Below 100, a commission of this percentage that is rounded down. It can''t be combined with `commission`'}
        display_name: {type: [string, 'null'], maxLength: 100, description: 'The name that people see, in any script. Like email, note and payout, it is kept if it is absent, and removed by null'}
        email: {type: [string, 'null'], maxLength: 254, description: The partner's email address}
        note: {type: [string, 'null'], maxLength: 1000, description: A note for those who manage partners}
        payout: {oneOf: [{$ref: '#/components/schemas/PayoutDetails'}, {type: 'null'}]}
        payout_set_at: {type: [string, 'null'], format: date-time, description: Ignored}
        payout_replaced: {type: [boolean, 'null'], description: Ignored}
        coupons: {type: [array, 'null'], maxItems: 1000, items: {type: string, maxLength: 255}, description: 'Codes that credit an order to the partner. Case is ignored, and a code can belong to only one partner'}
        commission: {oneOf: [{$ref: '#/components/schemas/CommissionTerms'}, {type: 'null'}]}
        secret: {type: [string, 'null'], description: 'Signs the postbacks: `whsec_` and 24 to 64 bytes in base64; shown encrypted; empty means that they aren''t signed'}
    DomainSettings:
      type: object
      description: Settings of a single domain; null means the cluster's value
      additionalProperties: false
      properties:
        default_target: {type: [string, 'null'], description: 'Where paths redirect to if no link matches, neither of the domain nor of `*.example.com` or `*`; null means that the domain has no default target of its own'}
        default_status: {type: [integer, 'null'], enum: [301, 302, 303, 307, 308, null]}
        case: {type: [string, 'null'], enum: [fold, exact, null]}
        slug_from: {type: [string, 'null'], enum: [path, last_segment, null]}
        prefetch: {type: [string, 'null'], enum: [deny, serve, null]}
        own_links_only: {type: [boolean, 'null'], description: 'Whether to ignore links of less specific domains, such as `*`; absent if it was never set'}
        files:
          type: [object, 'null']
          description: |
            Text files that the domain serves instead of redirects, by path: `robots.txt`, and
            others below `.well-known/`. An object or a list is stored as the text of a JSON
            document. At most 256 KiB in total; absent if there are none. By default, robots can
            request every link; to keep them out everywhere, give the domain `*` a `robots.txt` with
            `Allow: /.well-known/` and `Disallow: /`.
          additionalProperties: {type: [string, object, array, 'null'], items: {}}
        https: {type: [string, 'null'], enum: ['off', auto, null], description: '`auto`: certificates are ordered for the domain, and renewed. The default is `off`; if `go.example.com` leaves out `https`, `http` and `hsts_max_age`, it is what `*.example.com` says'}
        http: {type: [string, 'null'], enum: [redirect, answer, null], description: 'What visitors without TLS get once there is an automatic certificate. `redirect`: a 308 to the same URL with https, which doesn''t count as a click; `answer`: the link. Default `redirect`'}
        hsts_max_age: {type: [integer, 'null'], minimum: 0, maximum: 63072000, description: 'How many seconds browsers remember to use only https (Strict-Transport-Security); null: they aren''t told'}

    Mapping:
      type: object
      description: Options for importing the files of one network or ad account. See the parameters of the import for their meanings.
      required: [kind]
      properties:
        kind: {type: string, enum: [conversions, costs, earnings]}
        columns: {type: object, description: The name of the column for each field, additionalProperties: {type: string}}
        skip_columns: {type: array, items: {type: string}}
        statuses: {type: object, description: 'Conversions and earnings: the meaning of each status word', additionalProperties: {type: string, enum: [lead, sale, rejected, ignore]}}
        currency: {type: string}
        dates: {type: string, enum: [day-first, month-first]}
        decimal: {type: string, enum: [point, comma]}
        total_labels: {type: array, items: {type: string}}
        ignore_totals: {type: boolean}
        tz: {type: string, description: Only for costs and earnings}
        filter: {type: string, description: Only for costs}
        source: {type: string, description: Only for costs and earnings}
        assign: {type: array, description: Only for earnings, items: {type: string}}

    Change:
      type: object
      additionalProperties: false
      required: [id, time, by, how, what, count, created, updated, deleted, links, before, after]
      properties:
        id: {type: string}
        time: {type: string, format: date-time}
        by: {type: string, description: Name or ID of the token; `admin on a` for an admin token of node a; the person's name and account after single sign-on}
        address: {type: string, description: Where the call came from; only shown to `admin`}
        how: {type: string, enum: [call, import, console, bulk]}
        what: {type: string, enum: [link, links, settings, domain, token, partner, store, mapping, costs, earnings, conversions, credit, review, sale, payment, payout, account, backup], description: '`sale` is a conversion that was added or corrected by hand, `payment` without `after` a reopening, and `backup` a download'}
        name: {type: string, description: 'Name of the domain, token, partner, store, mapping or backup; the source of costs or earnings; the order of a credit, review or sale; or the partner of a payment'}
        count: {type: integer, minimum: 0, description: How many things changed}
        created: {type: integer, minimum: 0, description: 'Links, costs, earnings or conversions'}
        updated: {type: integer, minimum: 0}
        deleted: {type: integer, minimum: 0}
        links: {$ref: '#/components/schemas/LinkNames'}
        before: {type: [object, 'null'], description: 'A single link before the change, or the settings that changed; null if there was none'}
        after: {type: [object, 'null'], description: The same after the change; null if it was deleted}
        others:
          type: array
          description: The objects after the first, if the change has several, such as a payment to all partners
          items:
            type: object
            additionalProperties: false
            required: [what, name, before, after]
            properties:
              what: {type: string}
              name: {type: string}
              before: {type: [object, 'null']}
              after: {type: [object, 'null']}
        undoes: {type: string, description: The change that this one undid}
        undone_by: {type: string, description: The change that undid this one}
        can_undo: {type: boolean, description: 'Whether the caller can undo it, with `force` if necessary. False if it was already undone, if the token lacks the scope, or if it can''t be reverted, like the deletion of a token'}

    Report:
      type: object
      additionalProperties: false
      required: [by, from, to, tz, since, gaps, behind, rows, total, missing_nodes, warnings, notices]
      properties:
        by: {type: array, items: {type: string}}
        from: {type: string, format: date-time}
        to: {type: string, format: date-time}
        tz: {type: string}
        since: {type: [string, 'null'], format: date-time, description: 'Start of the available data, if that is later than `from`'}
        gaps:
          type: array
          description: Periods for which a node's clicks are lost, or may be missing because a copy is used while the node is down
          items:
            type: object
            additionalProperties: false
            required: [node, from, to]
            properties:
              node: {type: string}
              from: {type: string, format: date-time}
              to: {type: string, format: date-time}
        behind: {type: integer, description: New clicks that aren't counted yet}
        rows:
          type: array
          items:
            type: object
            description: 'The value of each dimension in `by` under its name, and the same counts as in `total`. Orders that have a coupon but no click have the value `(coupon)`, and sales that were added by hand without a click have `(no click)`'
        total: {$ref: '#/components/schemas/ReportCounts'}
        previous: {$ref: '#/components/schemas/ReportCounts'}
        splits:
          type: array
          description: 'Compares the variants of each split, in a report with `by=link,variant`, or with `by=variant` and a `slug` that selects one link'
          items:
            type: object
            additionalProperties: false
            required: [link, variants, leader, p_value, significant, test]
            properties:
              link: {type: string}
              variants:
                type: array
                items:
                  type: object
                  additionalProperties: false
                  required: [id, name, removed, clicks, sales]
                  properties:
                    id: {type: integer}
                    name: {type: string, description: May be empty}
                    removed: {type: boolean, description: 'The split no longer has this variant, so it is not compared'}
                    clicks: {type: integer}
                    sales: {type: integer, description: Without renewals and sales from invalid clicks}
                    sales_per_click: {type: number, description: 'Absent without clicks, or if `sales` is negative'}
              leader: {type: [integer, 'null'], description: 'ID of the variant with the most sales per click; null for a tie, or if fewer than two variants have clicks'}
              p_value: {type: [number, 'null'], description: 'The highest corrected p-value of the leader against another variant. null without a leader, if clicks are missing, or if a variant has negative sales'}
              significant: {type: boolean, description: Whether `p_value` is below 0.05}
              test: {type: string, enum: [binomial-bonferroni], description: 'An exact two-sided binomial test of how the sales divide between two variants, given their clicks, with Bonferroni''s correction for all pairs of variants'}
        missing_nodes: {type: array, items: {type: string}}
        warnings: {type: array, items: {type: string}, description: 'Everything that is missing, also from the previous period, in words; empty if the report is complete'}
        notices: {type: array, items: {type: string}, description: 'Other remarks, such as that `from` and `to` extend the period that was requested'}
        sub_ids: {type: array, items: {type: string}, description: 'The sub-IDs, such as `sub1`, that clicks on any link had in or near the period. Absent if there are none, or if the token is bound'}
    Converted:
      type: object
      description: 'The totals of the neighboring amounts in the default currency, at the current exchange rates, by name, as in `{"revenue": {"USD": "110.00"}}`. An amount is absent if it needs no conversion or lacks a rate. A partner''s token gets none'
      additionalProperties: {$ref: '#/components/schemas/Amounts'}
    ReportCounts:
      type: object
      additionalProperties: false
      required: [clicks, visitors, visitors_error, suspects, invalid, bots, previews, conversions, leads, sales, rejected, revenue, cost, profit, pending_revenue, commission, net_profit, coupon_conversions, click_conversions]
      properties:
        clicks: {type: integer, description: Without invalid ones}
        visitors: {type: integer, description: 'An estimate, which is never more than `clicks`; a person counts once a day'}
        visitors_error: {type: number, description: 'Relative standard error of `visitors`: almost 0 up to 768, and 0.016 beyond, unless it is estimated from a sample'}
        suspects: {type: integer, description: Included in `clicks`}
        invalid: {type: integer}
        bots: {type: integer, description: 'Including link previews, unlike in a link''s stats'}
        previews: {type: integer, description: Included in `bots`}
        conversions: {type: integer, description: Without rejected ones}
        leads: {type: integer}
        sales: {type: integer}
        rejected: {type: integer}
        revenue: {type: object, description: 'Exact decimals by currency, including what `POST /v1/import/earnings` booked', additionalProperties: {type: string}}
        cost: {type: [object, 'null'], description: 'Null for a token that is bound to a partner. Costs that `POST /v1/import/costs` booked for the clicks, including invalid ones; otherwise the clicks'' parameter `cost`, in the default currency of the settings', additionalProperties: {type: string}}
        profit: {type: [object, 'null'], description: Revenue minus cost; null like `cost`, additionalProperties: {type: string}}
        pending_revenue: {type: [object, 'null'], description: 'The part of `revenue` that comes from leads. Null until an upgrade has moved all earlier conversions into the ledger', additionalProperties: {type: string}}
        commission: {type: [object, 'null'], description: 'What partners earn, including held amounts. Null whenever `pending_revenue` is', additionalProperties: {type: string}}
        net_profit: {type: [object, 'null'], description: '`profit` minus `commission`; null if either is', additionalProperties: {type: string}}
        converted: {$ref: '#/components/schemas/Converted'}
        converted_profit: {$ref: '#/components/schemas/Amounts', description: 'The total of `profit` in the default currency, at the current exchange rates of the settings. Only if it has several currencies, and all have a rate'}
        converted_net_profit: {$ref: '#/components/schemas/Amounts', description: The same for `net_profit`}
        coupon_conversions: {type: integer, description: 'The part of `conversions` that was credited to a partner for a coupon'}
        click_conversions: {type: integer, description: 'The part of `conversions` that came from the clicks that `clicks` counts: without renewals, and without conversions that have no click or an invalid one'}
        conversion_rate: {type: number, description: '`click_conversions` per click, such as 0.025. Absent without clicks, or if `click_conversions` is negative'}
        earnings_per_click: {$ref: '#/components/schemas/Amounts', description: '`revenue` per click, to four decimals, without that of conversions that have no click or an invalid one. Absent without clicks or revenue'}
        cost_per_sale: {$ref: '#/components/schemas/Amounts', description: '`cost` plus `commission` per sale, to four decimals. Absent without sales, or if nothing was spent'}
        roi: {type: number, description: '`net_profit` divided by `cost` plus `commission`; 1.5 means 150 %. Absent if nothing was spent, or if there are several currencies and one has no exchange rate in the settings'}

    Undone:
      type: object
      additionalProperties: false
      required: [created, updated, deleted, settings, left, left_total, settings_left, index]
      properties:
        what: {type: string, enum: [costs, earnings, conversions], description: 'What the counts refer to; absent for links'}
        created: {type: integer, minimum: 0, description: Links that were restored}
        updated: {type: integer, minimum: 0, description: Links that are as they were before the change}
        deleted: {type: integer, minimum: 0, description: Links that the change had created}
        differences:
          type: object
          description: 'Only in a dry run: the first 1,000 links of each kind'
          additionalProperties: false
          properties:
            created: {$ref: '#/components/schemas/LinkNames'}
            updated: {$ref: '#/components/schemas/LinkNames'}
            deleted: {$ref: '#/components/schemas/LinkNames'}
        settings: {type: array, description: What else was restored, items: {type: string}}
        left: {$ref: '#/components/schemas/LinkNames'}
        left_total: {type: integer, minimum: 0, description: 'Number of links that were skipped because they have changed again since; `left` has the first 1,000'}
        settings_left: {type: array, description: 'Settings that have changed again since, and tokens that can''t be restored', items: {type: string}}
        index: {type: integer, minimum: 0, description: Raft index of the last write}

    Token:
      type: object
      additionalProperties: false
      required: [id, scopes, note, expires_at]
      properties:
        id: {type: string}
        token: {type: string, description: Only in the response that creates it}
        scopes: {type: array, items: {$ref: '#/components/schemas/Scope'}}
        name: {type: string, description: Name shown in the history of changes}
        note: {type: string}
        created_at: {type: string, format: date-time}
        expires_at: {type: [string, 'null'], format: date-time}
        last_used_at: {type: string, format: date-time, description: 'When any node last accepted it, in the API or with a postback; absent if no use is known'}
        tags: {type: array, description: It can only access links with one of these tags; absent means all, items: {type: string}}
        domains: {type: array, description: It can only access links on one of these domains; absent means all, items: {type: string}}
        postback: {$ref: '#/components/schemas/PostbackBinding'}
        partner: {type: string, description: It can only access the data of this partner}
    SSOSettings:
      type: [object, 'null']
      description: Sign-in to the console through an OpenID Connect provider; absent means off. It can't be changed through a replica
      additionalProperties: false
      properties:
        issuer: {type: string, description: 'Required: the provider''s issuer URL, or its discovery URL'}
        client_id: {type: string, description: Required}
        client_secret: {type: string, description: 'Required. It is stored and returned as `encrypted:...`, which can be sent back, and which changes whenever all sessions end'}
        console_url: {type: string, description: 'Required: where people open the console, with the path `/_/console` or none. The redirect URI is this and `/v1/session/sso/callback`'}
        label: {type: string, maxLength: 64, description: Name of the provider on the sign-in button}
        groups_claim: {type: string, default: groups, description: 'Claim with the person''s groups; dots select nested members'}
        extra_scopes: {type: array, maxItems: 20, items: {type: string}, description: 'OAuth scopes to request in addition to openid, profile and email'}
        session_hours: {type: integer, minimum: 1, maximum: 720, default: 12}
        grants:
          type: array
          maxItems: 100
          description: A person has the scopes of all grants that match, and no access if none does
          items:
            type: object
            additionalProperties: false
            required: [scopes]
            properties:
              group: {type: string, description: Matches the members of this group; case matters}
              email: {type: string, description: 'Instead of `group`: matches this verified email address, in any letter case'}
              email_domain: {type: string, description: 'Instead of `group`: matches verified email addresses in exactly this domain'}
              scopes: {type: array, minItems: 1, items: {type: string, enum: [admin, manage, 'links:write', 'links:read', 'clicks:read', 'reports:read']}}
    GeoIPSettings:
      type: [object, 'null']
      description: Where the cluster downloads its country database; absent means that nothing is downloaded
      additionalProperties: false
      properties:
        provider: {type: string, enum: [db-ip, maxmind], description: Required}
        edition: {type: string, description: 'Name of the database; absent means dbip-country-lite or GeoLite2-Country'}
        url: {type: string, description: 'A mirror, in place of https://download.db-ip.com/free or https://updates.maxmind.com'}
        account_id: {type: [integer, 'null'], description: Required for maxmind}
        license_key: {type: [string, 'null'], description: 'Required for maxmind. It is stored and returned as `encrypted:...`, which can be sent back'}
    PostbackBinding:
      type: object
      description: Limits of a token for postbacks. Fields that are left out don't limit it
      additionalProperties: false
      minProperties: 1
      properties:
        tags: {type: array, minItems: 1, maxItems: 100, items: {type: string}, description: The click's link must have one of these tags}
        domains: {type: array, minItems: 1, maxItems: 100, items: {type: string}, description: 'The click''s link must be on one of these domains, as in its `domain`'}
        max_payout: {type: object, minProperties: 1, additionalProperties: {type: string}, description: 'Maximum payout of a conversion, by currency; other currencies are rejected', example: {USD: '100.00'}}
        sources: {type: array, minItems: 1, maxItems: 100, items: {type: string}, description: Addresses and networks that can use the token}

    Ban:
      type: object
      additionalProperties: false
      required: [prefix, reason, node, by_hand, created_at, expires_at]
      properties:
        prefix: {type: string, description: 'An IPv4 /32 or an IPv6 /64'}
        reason: {type: string, description: 'Reason code of a click, or what an operator wrote'}
        node: {type: string, description: 'The node that found the offender, or for a manual ban, the one that received the call'}
        by_hand: {type: boolean}
        created_at: {type: string, format: date-time}
        expires_at: {type: string, format: date-time}

    ImportResult:
      type: object
      additionalProperties: false
      required: [format, created, updated, unchanged, deleted, rejected, errors, warned, warnings, notices, skipped, settings, index]
      properties:
        format: {$ref: '#/components/schemas/Format'}
        created: {type: integer, description: 'New links; each counts once, however many lines have its key'}
        updated: {type: integer, description: Links that a line changed}
        unchanged: {type: integer, description: Links that no line changed}
        deleted: {type: integer, description: 'Links deleted by a replacement. A merge deletes a link only if the file has it in another form: under a `prefix`, `default` becomes a prefix link, or next to regex links, one of those'}
        rejected: {type: integer}
        errors:
          description: The first 1,000 rejected lines
          $ref: '#/components/schemas/LineErrors'
        warned: {type: integer}
        warnings:
          description: The first 1,000 lines that were applied with a warning. Among the first 100,000 regex links of the file, these include links that are tried before an earlier one, and links that a merge adds with the same priority as an existing one of the domain
          $ref: '#/components/schemas/LineErrors'
        notices: {$ref: '#/components/schemas/Notices'}
        columns: {$ref: '#/components/schemas/TableColumns'}
        sample: {$ref: '#/components/schemas/ImportSample'}
        skipped_columns: {$ref: '#/components/schemas/SkippedColumns'}
        skipped: {type: integer, description: Entries whose keys don't start with key_prefix}
        gives_links: {$ref: '#/components/schemas/GivenLinks'}
        settings:
          type: array
          description: The first 1,000 domains whose settings were changed, or would be, and their new values; null means not changed, unless `cleared` names it
          maxItems: 1000
          items:
            type: object
            additionalProperties: false
            required: [domain, settings]
            properties:
              domain: {type: string}
              settings: {$ref: '#/components/schemas/DomainSettings'}
              cleared: {type: array, description: Settings that were removed; absent means none, items: {type: string, enum: [default_target]}}
              outcome_unknown: {type: boolean, description: 'The change may or may not have happened; absent means that it has, or in a dry run, that it would'}
        differences: &differences
          type: object
          description: 'Only in a dry run: the first 1,000 links of each kind. A replacement or a search lists them in key order, and others in the order of the file or list'
          additionalProperties: false
          required: [created, updated, deleted]
          properties:
            fields:
              type: array
              description: 'The first 1,000 fields of existing links that would change'
              items:
                type: object
                additionalProperties: false
                required: [domain, match, slug, field, before, after]
                properties:
                  domain: {type: string}
                  match: {type: string}
                  slug: {type: string}
                  field: {type: string}
                  before: {description: The stored value}
                  after: {description: The new value}
            created: {$ref: '#/components/schemas/LinkNames'}
            updated: {$ref: '#/components/schemas/LinkNames'}
            deleted: {$ref: '#/components/schemas/LinkNames'}
        change: {type: string, description: 'ID of the change that `POST /v1/changes/{id}/undo` takes; absent if nothing changed or no history is kept'}
        index: {type: integer, description: 'Raft index of the last write, or in a dry run, of the links that the file was compared with'}
    Notices:
      type: array
      description: 'How the file was interpreted, where its owner may not expect it. Notices aren''t errors: `strict` allows them'
      maxItems: 1000
      items:
        type: object
        additionalProperties: false
        required: [notice, times]
        properties:
          line: {type: integer, description: Line of the first entry that this is about; absent if it is about the entire file}
          slug: {type: string, description: Slug of that entry}
          notice: {type: string}
          times: {type: integer, description: How many entries this is about}
          advice: {$ref: '#/components/schemas/Advice'}
    Advice:
      type: object
      description: 'The structured form of a message about an imported file, for clients that show buttons instead of parameters. If it is absent, the message can be shown as it is'
      additionalProperties: false
      required: [summary]
      properties:
        summary: {type: string, description: 'The message without its line, its field and any parameters'}
        field: {type: string, description: The field whose value is at fault}
        code:
          type: string
          description: Identifies some messages. More codes may be added
          enum: [missing-column, misspelled-column, skipped-columns, name-taken]
        choices:
          type: array
          description: Alternative parameters with which to repeat the import, the likeliest first
          items:
            type: object
            additionalProperties: false
            required: [parameter]
            properties:
              parameter: {type: string, description: 'A query parameter of the import, such as `decimal`'}
              value: {type: string, description: Absent if only the user knows it}
              field: {type: string, description: 'Only for `column`, whose value is then the name of a column: send `column=FIELD=VALUE`'}
    ImportParameter:
      type: object
      additionalProperties: false
      required: [parameter]
      properties:
        parameter: {type: string, description: 'A query parameter of the import, such as `decimal`'}
        value: {type: string, description: Absent if only the user knows it}
        field: {type: string, description: 'Only for `column`, whose value is then the name of a column: send `column=FIELD=VALUE`'}
    Doubt:
      type: object
      description: A question about an imported file. Repeat the import with all parameters of one answer added
      additionalProperties: false
      required: [line, question, answers]
      properties:
        line: {type: integer, minimum: 1}
        question: {type: string}
        sample: {$ref: '#/components/schemas/ImportSample'}
        answers:
          type: array
          description: The likeliest first
          items:
            type: object
            additionalProperties: false
            required: [label, parameters]
            properties:
              label: {type: string}
              parameters: {type: array, items: {$ref: '#/components/schemas/ImportParameter'}}
    ImportSample:
      type: array
      description: 'The first rows as they would turn out, for people to read, such as `go.example.com/tent → https://shop.example/a`'
      items: {type: string}
    TableColumns:
      type: array
      description: The columns of a table that were used, in file order; absent for other files
      items:
        type: object
        additionalProperties: false
        required: [name, field]
        properties:
          name: {type: string, description: 'As in the header row. In files of sales and costs, a column without a name of its own has its position, as in `#3`, and so do those of a table of links without a header row'}
          field: {type: string, description: The field that it was read as}
    SkippedColumns:
      type: array
      description: The names of the other columns; absent if there are none
      items: {type: string}
    TableTotals:
      type: array
      description: Sums of the rows that could be read, including those that are already known or can't be booked; absent if no row has an amount
      items:
        type: object
        additionalProperties: false
        required: [amount, rows]
        properties:
          currency: {type: string, description: Absent for conversions if neither the file nor a parameter specifies it}
          status: {type: string, enum: [lead, sale, rejected, ignore], description: 'Absent for costs and earnings, and for rows without a status'}
          amount: {type: string}
          rows: {type: integer}
    LineErrors:
      type: array
      maxItems: 1000
      items:
        type: object
        additionalProperties: false
        required: [line, slug, error]
        properties:
          file: {type: string, description: The included file with the error; absent means the imported file itself}
          line: {type: integer, minimum: 1}
          slug: {type: string}
          error: {type: string}
          advice: {$ref: '#/components/schemas/Advice'}
    BulkEdit:
      type: object
      description: Either `links` or `search`, and at least one action
      additionalProperties: false
      properties:
        links:
          type: array
          minItems: 1
          maxItems: 10000
          items:
            type: object
            additionalProperties: false
            required: [slug]
            properties:
              domain: {type: string, default: '*'}
              match: {type: string, enum: [exact, prefix, regex]}
              slug: {type: string}
              revision: {type: integer, minimum: 0, description: The revision that the link must have; absent means any}
        search:
          type: object
          description: The filters of `GET /v1/links`. An empty object selects all links
          additionalProperties: false
          properties:
            domain: {type: string}
            prefix: {type: string}
            tag: {type: string}
            text: {type: string}
            broken: {type: boolean}
        add_tags: {type: array, maxItems: 32, items: {type: string}}
        remove_tags: {type: array, maxItems: 1000, items: {type: string}}
        replace:
          type: object
          description: 'Replaces plain, case-sensitive text in every target, including those of rules and splits, and the fallback'
          additionalProperties: false
          required: [find, with]
          properties:
            find: {type: string, minLength: 1}
            with: {type: string}
        enabled: {type: boolean, description: Enables or disables the links}
        delete: {type: boolean, description: Deletes the links; can't be combined with other actions}
        if_plan: {type: string, description: 'The `plan` of a dry run. If the edit would now have other effects, nothing is changed: 412'}
    BulkResult:
      type: object
      additionalProperties: false
      required: [matched, updated, deleted, unchanged, skipped, rejected, errors, plan, index]
      properties:
        matched: {type: integer, minimum: 0, description: 'Number of selected links, which is the sum of the five other counts'}
        updated: {type: integer, minimum: 0}
        deleted: {type: integer, minimum: 0}
        unchanged: {type: integer, minimum: 0}
        skipped: {type: integer, minimum: 0, description: Links that were left alone because someone else wrote them during a large edit}
        rejected: {type: integer, minimum: 0, description: 'Links that can''t be edited; `errors` has the first 1,000. Only a dry run can have any'}
        errors: {$ref: '#/components/schemas/LinkNames'}
        differences: *differences
        gives_links: {$ref: '#/components/schemas/GivenLinks'}
        plan: {type: string, description: 'Identifies the effects, for `if_plan`'}
        change: {type: string, description: 'ID of the change; absent in a dry run, if nothing changed, or if no history is kept'}
        index: {type: integer, minimum: 0}
    LinkNames:
      type: array
      maxItems: 1000
      items:
        type: object
        additionalProperties: false
        required: [domain]
        properties:
          domain: {type: string}
          match: {$ref: '#/components/schemas/Match'}
          slug: {type: string, description: 'Without slug and match, this is about a setting of the domain'}
          error: {type: string, description: What is wrong with the link}

    Record:
      description: |
        A line of the click log, which is also what sinks get. All fields are always present, except
        `count` of a click: an unknown text is "", an unknown number 0, an empty list [], and a
        query without parameters {}. Later versions may add fields and types, which readers should
        ignore; existing fields keep their meaning.
      oneOf:
        - {$ref: '#/components/schemas/Click'}
        - {$ref: '#/components/schemas/Conversion'}
        - {$ref: '#/components/schemas/Gap'}
        - {$ref: '#/components/schemas/Unreadable'}
      discriminator:
        propertyName: type
        mapping: {click: '#/components/schemas/Click', conversion: '#/components/schemas/Conversion', gap: '#/components/schemas/Gap', unreadable: '#/components/schemas/Unreadable'}
    Click:
      type: object
      description: |
        One response to a visitor, or with `count`, several misses. `node` and `offset` permanently
        identify a record, and `id` a click: if a sink gets a record twice, they are the same.
        Values over their limit are truncated. `ip_key` stands for the visitor's address, and
        `visitor` for the address and user agent, on all nodes and for one day in UTC.
      required: [schema, type, id, node, offset, time, domain, slug, host, path, revision, rule, variant, status, target, kind, verdict, score, reasons, ip, ip_key, country, asn, user_agent, device, os, browser, language, referrer, query, visitor, gpc, truncated]
      properties:
        schema: {type: integer, minimum: 1, description: Increases when fields are added}
        type: {type: string, enum: [click]}
        id: {type: string, maxLength: 40, description: 'The value of the macro `{click_id}` in targets'}
        node: {type: string, description: The node that answered}
        offset: {type: integer, minimum: 1, description: Offset of the record in that node's log; each is larger than the previous one}
        time: {type: string, format: date-time, description: 'UTC, with microseconds'}
        domain: {type: string, description: 'Domain of the link; if no link matched, the requested host'}
        slug: {type: string, description: 'Slug of the link; if no link matched, the requested path, decoded, without its leading slash, and `/` for the root'}
        host: {type: string, description: 'The requested host, in lower case and without its port; empty means unknown, as in clicks from before this field existed'}
        path: {type: string, description: 'The requested path, at most 512 bytes, written like a slug: decoded, without its leading slash, and `/` for the root; empty means unknown, as for `host`'}
        revision: {type: integer, minimum: 0, description: Of the link}
        rule: {type: [integer, 'null'], minimum: 0, description: Index of the rule that decided; null means none}
        variant: {type: [integer, 'null'], minimum: 0, description: ID of the variant that was chosen; null means none}
        status: {type: integer, description: Status of the response}
        target: {type: string, description: Where the visitor was redirected; empty means nowhere}
        kind:
          type: string
          enum: [click, bot, preview, prefetch, head, miss]
          description: '`bot`: a crawler, library or monitor; `preview`: a messenger or social network that creates a preview of the link; `prefetch`: a browser, before its visitor clicked; `head`: a HEAD request; `miss`: no link matched; `click`: all others'
        verdict: {type: string, enum: [valid, suspect, invalid]}
        score: {type: integer, description: Fraud score of the click}
        reasons: {type: array, items: {type: string}, description: Fraud signals that it triggered}
        ip: {type: string, description: 'The visitor''s address, or what `--ip-privacy` keeps of it'}
        ip_key: {type: string}
        country: {type: string, description: 'ISO 3166-1 alpha-2, from `--country-header` or the country database; empty means unknown'}
        asn: {type: integer, minimum: 0, description: 'Number of the autonomous system, from `--asn`; 0 means unknown'}
        user_agent: {type: string, description: At most 512 bytes}
        device:
          type: string
          enum: ['', desktop, mobile, tablet, tv, console, watch, headset, car, bot]
          description: 'According to the user agent; `bot`: no person is looking; empty: unknown. An iPad that requests desktop pages claims to be a Mac'
        os: {type: string, description: 'According to the user agent, such as `iOS`, `Android`, `Windows`, `macOS`, `Linux` and `ChromeOS`; empty means unknown. iPads have `iOS`'}
        browser: {type: string, description: 'According to the user agent: a browser such as `Chrome`, `Safari` and `Samsung Internet`, an app with its own browser such as `Instagram`, or `WebView` for an unknown app; empty means unknown'}
        language: {type: string, description: 'The language in Accept-Language that the visitor prefers, such as `en-US`'}
        referrer: {type: string, description: At most 1 KiB}
        query:
          type: object
          additionalProperties: {type: string}
          description: The visitor's parameters, decoded, from the first 2 KiB; values of repeated parameters are joined with commas, in order
        visitor: {type: string}
        gpc: {type: boolean, description: 'Whether the visitor sent `Sec-GPC: 1`'}
        truncated:
          type: array
          description: The fields that were truncated to their limit
          items: {type: string, enum: [user_agent, referrer, query, slug, target, domain, language, host, path]}
        count: {type: integer, minimum: 2, description: 'How many misses this record stands for, if several: those in a second beyond what the node records individually. Their paths and visitors are unknown'}
    Conversion:
      type: object
      description: |
        One version of a sale or lead from a click. Versions of the same conversion have the same
        `click_id` and `txid`, and are numbered by `seq`. Each version replaces the previous one,
        whose values are repeated as `previous_…`. A conversion isn't a response to a visitor, and
        the ledger counts it separately. `id` is derived from the contents of this version and the
        previous one: if a sink gets a record twice, it is the same.
      required: [schema, type, id, node, offset, time, click_id, domain, slug, txid, status, previous_status, seq, payout, currency, previous_payout, previous_currency, seconds_since_click, verdict, score, reasons, query, country, device, os, browser, language, referrer, variant, click_verdict, incomplete]
      properties:
        schema: {type: integer, minimum: 1, description: Increases when fields are added}
        type: {type: string, enum: [conversion]}
        id: {type: string, maxLength: 40}
        node: {type: string, description: 'The node that received the report, or one that replaced it'}
        offset: {type: integer, minimum: 1, description: Offset of the record in that node's log}
        time: {type: string, format: date-time, description: When it was reported}
        click_id: {type: string, maxLength: 40}
        domain: {type: string, description: From the link of the click; empty if the link was deleted}
        slug: {type: string, description: From the link of the click; empty if the link was deleted}
        txid: {type: string, maxLength: 128, description: The advertiser's number for the conversion; can be empty}
        status: {type: string, enum: [lead, sale, rejected]}
        previous_status: {type: [string, 'null'], enum: [lead, sale, rejected, null], description: null means that this is the first version}
        seq: {type: integer, minimum: 1}
        payout: {type: string, description: 'Exact: digits with at most one decimal point'}
        currency: {type: string, description: ISO 4217}
        previous_payout: {type: [string, 'null']}
        previous_currency: {type: [string, 'null']}
        seconds_since_click: {type: integer, minimum: 0, description: 'At least 1 if known, and 0 if not: after a crash, the time in click IDs can be a few seconds ahead'}
        verdict: {type: string, enum: [valid, suspect, invalid]}
        score: {type: integer, description: Fraud score}
        reasons: {type: array, items: {type: string}, description: Fraud signals that it triggered}
        query: {type: object, additionalProperties: {type: string}, description: 'The visitor''s parameters, as in the record of the click'}
        country: {type: string, description: Of the click}
        device: {type: string, description: 'From the click, like the next four'}
        os: {type: string}
        browser: {type: string}
        language: {type: string}
        referrer: {type: string}
        variant: {type: [integer, 'null'], minimum: 0, description: ID of the variant of the link's split; null means none}
        click_verdict: {type: string, enum: [valid, suspect, invalid, ''], description: Verdict on the click}
        incomplete: {type: boolean, description: 'The click is no longer known, or its node didn''t respond for a minute'}
        store: {type: string, description: 'Like the next four, present only if the conversion is the order of a store or this version earns a commission'}
        order_number: {type: string}
        coupon: {type: string, description: The coupon for which a partner was credited}
        commission: {type: [string, 'null'], description: 'What the partner earns as of this version, as known when the record was written. Later attribution and reviews change only the statement'}
        commission_currency: {type: [string, 'null']}
    Gap:
      type: object
      description: Takes the place of records that are missing from the log. It isn't a response to a visitor, and isn't counted
      required: [schema, type, node, offset, time, from, to, count, reason]
      properties:
        schema: {type: integer, minimum: 1, description: Increases when fields are added}
        type: {type: string, enum: [gap]}
        node: {type: string}
        offset: {type: integer, minimum: 1, description: Of this record}
        time: {type: string, format: date-time, description: When the gap was found}
        from: {type: integer, minimum: 0, description: The first missing offset; 0 means that the records never had any}
        to: {type: integer, minimum: 0, description: The last missing offset}
        count: {type: integer, minimum: 0, description: How many records are missing}
        reason: {type: string}
    Unreadable:
      type: object
      description: Takes the place of a record that this version can't decode. For sinks, it is a dead letter
      required: [schema, type, node, offset, error, record]
      properties:
        schema: {type: integer, minimum: 1, description: Increases when fields are added}
        type: {type: string, enum: [unreadable]}
        node: {type: string}
        offset: {type: integer, minimum: 1}
        error: {type: string, description: Why it can't be decoded}
        record: {type: string, contentEncoding: base64, description: The record as it is in the log}

    Sink:
      type: object
      additionalProperties: false
      required: [name, url, type, state, acked, dead, waiting, dropped, skipped, conversions, lag_seconds, last_error, last_error_at]
      properties:
        name: {type: string}
        url: {type: string, description: Without credentials}
        type: {type: string, description: 'Which records it gets: all, clicks or conversions'}
        state: {type: string, description: '`running`, `retrying` after an error, `paused`, or `detached`: it is no longer configured, and no clicks are kept for it'}
        acked: {type: integer, description: 'Clicks and other responses to visitors, like the next four'}
        dead: {type: integer, description: Permanently rejected by the destination}
        waiting: {type: integer}
        dropped: {type: integer, description: Deleted before they could be shipped}
        skipped: {type: integer, description: 'Older than the sink''s start, with from=now; for a sink that only gets conversions, all'}
        conversions:
          type: object
          additionalProperties: false
          required: [dead, waiting]
          properties:
            dead: {type: integer, description: Records of conversions that the destination permanently rejected}
            waiting: {type: integer}
        lag_seconds: {type: number, description: Age of the oldest waiting record}
        last_error: {type: string, description: 'The last error, even if it only affected one record; it is over if the state is running'}
        last_error_at: {type: [string, 'null'], format: date-time}
        redriven: {$ref: '#/components/schemas/Redriven'}
    Redriven:
      type: object
      description: What happened to the dead letters; only in the response to the call that sent them again
      additionalProperties: false
      required: [acked, dead, left, lost, error]
      properties:
        acked: {type: integer, description: 'Delivered, and no longer dead letters'}
        dead: {type: integer, description: Rejected again}
        left: {type: integer, description: 'Not sent because of the error, or because the sink now gets other types of records'}
        lost: {type: integer, description: Dead letters whose stored records are damaged or gone}
        error: {type: string, description: Why it ended early; empty if it didn't}
    ToldSinks:
      type: object
      description: If no node did it, the response is an error instead
      additionalProperties: false
      required: [nodes, refused, missing_nodes]
      properties:
        nodes:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [node, sink]
            properties:
              node: {type: string}
              sink: {$ref: '#/components/schemas/Sink'}
        refused:
          type: array
          description: Nodes that didn't do it, such as those without a sink of that name
          items:
            type: object
            additionalProperties: false
            required: [node, problem]
            properties:
              node: {type: string}
              problem: {$ref: '#/components/schemas/Problem'}
        missing_nodes: {type: array, items: {type: string}, description: Nodes that didn't respond; they may have done it}
    ConversionStatus: {type: string, enum: [lead, sale, rejected]}
    StoreKind: {type: string, enum: [stripe, shopify, woocommerce]}
    Store:
      type: object
      additionalProperties: false
      required: [name, kind, has_secret, path, events, optional_events, created_at, revision]
      properties:
        name: {type: string}
        kind: {$ref: '#/components/schemas/StoreKind'}
        has_secret: {type: boolean, description: The secret itself is never returned}
        path: {type: string, description: 'Path of the webhook''s URL, on any host of the links'}
        events: {type: array, items: {type: string}, description: The events that the webhook should subscribe to}
        optional_events: {type: array, items: {type: string}, description: Further events that only some shops need}
        optional_events_needed_if: {type: object, additionalProperties: {type: string}, description: 'The condition for each optional event, as text that follows the word "if"'}
        warnings: {type: array, items: {type: string}, description: 'Only in the response to PUT: names each other store that has the same secret'}
        created_at: {type: string, format: date-time}
        revision: {type: integer}
    StoreEventOutcome:
      type: string
      enum: [booked, duplicate, recorded, unattributed, ignored, test, waiting, invalid, refused]
      description: What became of an event; see docs/store-events.md
    StoreEvent:
      type: object
      description: One call of a store's webhook. Fields that are unknown are empty
      additionalProperties: false
      required: [time, node, store, type, event_id, order, number, outcome, reason, click_id, coupon, partner, status, revenue, currency]
      properties:
        time: {type: string, format: date-time}
        node: {type: string, description: The node that received it}
        store: {type: string}
        type: {type: string, description: 'The store''s name for the kind of event, such as orders/paid'}
        event_id: {type: string}
        order: {type: string, description: 'The store''s ID of the order, which is the txid of its conversion'}
        number: {type: string, description: 'The order number that people see, if it differs from the ID'}
        outcome: {$ref: '#/components/schemas/StoreEventOutcome'}
        reason: {type: string, description: The reason for the outcome}
        click_id: {type: string}
        coupon: {type: string}
        partner: {type: string}
        status: {type: string, enum: ['', lead, sale, rejected], description: The order's status after the event}
        revenue: {type: string, description: 'The order''s revenue after the event, as an exact decimal'}
        currency: {type: string}
    ConversionSource: {type: string, enum: [postback, import, manual, store, unknown], description: How a version was reported; unknown if it is older than the ledger}
    RejectionReason:
      type: string
      enum: ['', refunded, canceled, payment_failed, disputed, duplicate, ineligible, manual, declined]
      description: |
        Why a conversion is rejected; empty if it isn't. `disputed` is a lost dispute, and `manual` a correction by hand that gave
        no reason. `declined` is any rejection by a postback or an import, other than a refund with an amount. Partners see the reason too.
    ConversionCorrection:
      type: object
      additionalProperties: false
      minProperties: 1
      properties:
        status: {$ref: '#/components/schemas/ConversionStatus'}
        payout: {type: [string, number], description: 'The whole new amount, such as "12.50"'}
        currency: {type: string, description: ISO 4217}
        rejection_reason: {type: string, enum: [refunded, canceled, payment_failed, disputed, duplicate, ineligible], description: 'Only if the status is or becomes `rejected`. The partner sees it'}
        refund:
          type: [string, number]
          description: |
            Instead of the other fields: an amount to subtract, in the conversion's currency. A refund of all that is left
            rejects the conversion. 409 `exists` if an earlier refund has this amount, unless both have a `refund_id`.
        refund_id: {type: string, maxLength: 128, description: 'Identifies the refund, so that repeating the request changes nothing'}
    LedgerConversion:
      type: object
      additionalProperties: false
      required: [click_id, txid, status, payout, currency, rejection_reason, original_payout, time, updated_at, clicked_at, seq, source, author, other_ids, store, order_number, coupon, renewal, domain, slug, partner, commission, commission_currency, commission_terms, net_profit, review, review_reasons, assigned, click]
      properties:
        click_id: {type: string}
        txid: {type: string, description: Order number; may be empty}
        status: {$ref: '#/components/schemas/ConversionStatus'}
        payout: {type: string, description: 'An exact decimal, after any partial refunds. It doesn''t count as revenue if the status is rejected'}
        currency: {type: string}
        rejection_reason: {$ref: '#/components/schemas/RejectionReason'}
        original_payout: {type: string, description: 'The payout before it was refunded, in part or in full, or rejected. Empty if neither has happened, or if that amount is unknown'}
        time: {type: string, format: date-time, description: 'When it was first reported; the time of the click if it is older than the ledger and that is unknown'}
        updated_at: {type: string, format: date-time, description: When the current version was reported}
        clicked_at: {type: string, format: date-time}
        seq: {type: integer, description: 'Number of the current version, from 1'}
        source: {$ref: '#/components/schemas/ConversionSource'}
        author: {type: string, description: Who entered or imported the current version}
        other_ids: {type: array, items: {type: string}, description: 'Other IDs of the order, such as the network''s transaction ID'}
        store: {type: string, description: 'The store that reported the order, or empty. If the order has a coupon but no click, `click_id` is a placeholder that starts with `coupon`, and there is no link'}
        order_number: {type: string, description: 'The store''s order number that people see, if it differs from `txid`'}
        coupon: {type: string, description: 'A partner''s coupon that the buyer used, in upper case. A bound token sees it only if it decided the partner'}
        renewal: {type: boolean, description: The order renews a subscription}
        domain: {type: string}
        slug: {type: string, description: 'The clicked link; if it was deleted, its name at the time of the conversion, or empty'}
        partner: {type: string, description: 'The partner that is credited, or empty'}
        assigned: {type: boolean, description: A person has chosen the partner}
        click: {type: [object, 'null'], additionalProperties: {type: string}, description: 'The click''s dimensions that have a value, named as in reports; null if the click isn''t known'}
        commission: {type: string, description: 'What the partner earns for the current version. Empty unless the conversion has been a sale of a partner with a commission'}
        commission_currency: {type: string}
        commission_terms: {oneOf: [{$ref: '#/components/schemas/CommissionTerms'}, {type: 'null'}], description: The partner's terms when the conversion became a sale}
        net_profit: {type: string, description: 'The revenue minus the commission, in `currency`; empty if their currencies differ, and for a token that is bound to a partner'}
        review: {type: string, enum: ['', pending, approved, rejected], description: Empty unless the sale is or was held for review}
        review_reasons:
          type: array
          items: {type: string, enum: [invalid_click, late_partner, click_lost, unknown_edits, before_connection, not_refunded, same_number, self_referral, before_restore]}
          description: |
            Empty for the token of a partner.
            Why a commission for the conversion needs or needed a review: the click was invalid; its link or coupon had no partner
            then; no node has the click any more; the link or the partners may have been different at the click; the order
            is older than its store's connection; the order was canceled without a refund; a sale with its number but
            another amount was added by hand; the buyer gave the partner's own email address.
        notices: {type: array, items: {type: string}, description: 'Only in the response to adding a sale that is a store''s order'}
        reviewed_by: {type: string}
        reviewed_at: {type: string, format: date-time}
        versions:
          type: array
          description: Oldest first; absent in lists
          items:
            type: object
            additionalProperties: false
            required: [seq, time, status, payout, currency, refund, source, author, rejection_reason, original_payout]
            properties:
              seq: {type: integer}
              time: {type: [string, 'null'], format: date-time, description: null if it is older than the ledger and its time is unknown}
              status: {$ref: '#/components/schemas/ConversionStatus'}
              payout: {type: string}
              currency: {type: string}
              refund: {type: string, description: 'The refund that led to this version, or empty'}
              source: {$ref: '#/components/schemas/ConversionSource'}
              author: {type: string}
              rejection_reason: {$ref: '#/components/schemas/RejectionReason'}
              original_payout: {type: string}
    PostbackResult: {type: string, enum: [refused, booked, duplicate, ignored, test]}
    Postback:
      type: object
      additionalProperties: false
      required: [id, node, time, client, token, query, result, answer, parameter, reason, link, click_id, txid, status, payout, currency, retry_of, retried]
      properties:
        id: {type: string}
        node: {type: string, description: The node that received it}
        time: {type: string, format: date-time}
        client: {type: string, description: The address that sent it}
        token: {type: string, description: 'ID of its token; `unknown` for an invalid one, empty if there was none'}
        query: {type: string, description: 'All parameters as received, without secrets; empty if they couldn''t be read or were longer than 8 KiB'}
        result: {$ref: '#/components/schemas/PostbackResult'}
        answer: {type: integer, description: Status of the response}
        parameter: {type: string, description: 'The parameter that was the reason for refusing it, if any'}
        reason: {type: string, description: Why it was refused}
        link:
          type: [object, 'null']
          description: The link that was clicked; null if unknown or deleted
          additionalProperties: false
          required: [domain, match, slug]
          properties: {domain: {type: string}, match: {type: string}, slug: {type: string}}
        click_id: {type: string}
        txid: {type: string}
        status: {type: string, description: 'lead, sale or rejected, as interpreted'}
        payout: {type: string}
        currency: {type: string}
        retry_of: {type: string, description: ID of the refused postback that this is a retry of}
        retried: {type: boolean, description: Whether a retry of it wasn't refused}
    NodeSinks:
      type: object
      additionalProperties: false
      required: [node, sinks]
      properties:
        node: {type: string}
        sinks: {type: array, items: {$ref: '#/components/schemas/Sink'}}
    Uncertain:
      type: array
      description: Minimum and maximum number of responses, beyond `served`, that are unknown because of lost memory; [0,0] if none are
      minItems: 2
      maxItems: 2
      items: {type: integer}
    Ledger:
      type: object
      additionalProperties: false
      required: [node, as_of, served, logged, unlogged, uncertain, conversions, sinks]
      properties:
        node: {type: string}
        as_of: {type: integer, description: All numbers include records up to this offset}
        served: {type: integer}
        logged: {type: integer}
        unlogged: {type: integer}
        uncertain: {$ref: '#/components/schemas/Uncertain'}
        conversions: {$ref: '#/components/schemas/ConversionCounts'}
        sinks: {type: array, items: {$ref: '#/components/schemas/Sink'}}
    ConversionCounts:
      type: object
      description: 'Versions of conversions, which are counted separately from responses to visitors: accepted = booked + waiting'
      additionalProperties: false
      required: [accepted, booked, waiting]
      properties:
        accepted: {type: integer, description: 'Those that the node accepted, or took over from a removed one'}
        booked: {type: integer, description: Those that are or were in its click log}
        waiting: {type: integer, description: Those that aren't in the log yet}
    ClusterLedger:
      type: object
      additionalProperties: false
      required: [nodes, total, missing_nodes]
      properties:
        nodes: {type: array, items: {$ref: '#/components/schemas/Ledger'}}
        total:
          type: object
          additionalProperties: false
          required: [served, logged, unlogged, uncertain, conversions]
          properties:
            served: {type: integer}
            logged: {type: integer}
            unlogged: {type: integer}
            uncertain: {$ref: '#/components/schemas/Uncertain'}
            conversions: {$ref: '#/components/schemas/ConversionCounts'}
        missing_nodes: {type: array, items: {type: string}, description: Nodes that didn't respond}

    Counts:
      type: object
      required: [clicks, suspects, turned_away, invalid, bots, previews, prefetches, heads, uniques, uniques_error, conversions, leads, sales, rejected, revenue]
      properties:
        clicks: {type: integer, description: 'Records of kind `click`, except those with the verdict `invalid`'}
        suspects: {type: integer, description: Clicks with the verdict `suspect`; included in `clicks`}
        turned_away: {type: integer, description: 'Clicks that weren''t redirected, because the link was disabled, expired, used up or not yet in force; included in `clicks`'}
        invalid: {type: integer, description: 'Records of kind `click` with the verdict `invalid`'}
        bots: {type: integer, description: 'Without `previews`, unlike in reports'}
        previews: {type: integer}
        prefetches: {type: integer}
        heads: {type: integer, description: HEAD requests}
        uniques: {type: integer, description: 'Visitors who clicked, as an estimate that is never more than `clicks`; a person counts once a day'}
        uniques_error: {type: number, description: 'Relative standard error of `uniques`'}
        conversions: {type: integer, description: Without rejected ones}
        leads: {type: integer}
        sales: {type: integer}
        rejected: {type: integer}
        revenue: {type: object, additionalProperties: {type: string}, description: 'Payouts of conversions that weren''t rejected: exact decimals by currency', example: {USD: '12.50'}}
    LinkStats:
      type: object
      additionalProperties: false
      required: [domain, slug, match, number, since, step, total, steps, incomplete, nodes, missing_nodes]
      properties:
        domain: {type: string}
        slug: {type: string}
        match: {$ref: '#/components/schemas/Match'}
        number: {type: integer, minimum: 0, description: 'The link''s number, which no other link ever gets'}
        since: {type: string, format: date-time}
        step: {type: string, enum: [hour, day, total]}
        total: {$ref: '#/components/schemas/Counts'}
        steps:
          type: array
          description: In order, without steps in which nothing was counted; empty with `step=total`
          items:
            allOf:
              - {$ref: '#/components/schemas/Counts'}
              - type: object
                required: [time]
                properties:
                  time: {type: string, format: date-time, description: When the step begins}
        incomplete:
          type: array
          description: Periods that a node hasn't counted completely, because it started later, or records were deleted or damaged before they were counted
          items:
            type: object
            additionalProperties: false
            required: [node, from, to]
            properties:
              node: {type: string}
              from: {type: string, format: date-time}
              to: {type: string, format: date-time, description: Excluded}
        nodes:
          type: array
          description: The nodes that these counts are from
          items:
            type: object
            additionalProperties: false
            required: [node, counted, behind]
            properties:
              node: {type: string}
              counted: {type: integer, description: Offset of the last counted record in its log}
              behind: {type: integer, description: Records in its log that aren't counted yet}
        missing_nodes: {type: array, items: {type: string}, description: Nodes that didn't respond}

    ExplainedCheck:
      type: object
      additionalProperties: false
      required: [field, wanted, got, holds]
      properties:
        field: {type: string, description: 'As in the condition, such as country, query.src or not'}
        wanted: {type: string}
        got: {type: string, description: 'The visitor''s value; empty: unknown; absent: they have no such parameter, header or referrer'}
        holds: {type: boolean}
        not: {type: array, items: {$ref: '#/components/schemas/ExplainedCheck'}, description: 'Only for the field `not`: the checks that must not all match'}
    Explanation:
      type: object
      additionalProperties: false
      required: [node, at, dry_run, request, visitor, lookup, steps, fraud, limit, rules, split, result, notices]
      properties:
        node: {type: string}
        at: {type: string, format: date-time}
        dry_run: {type: boolean, description: Whether this is about an unsaved link or policy}
        request:
          type: object
          additionalProperties: false
          required: [method, host, path, query, headers]
          properties:
            method: {type: string}
            host: {type: string}
            path: {type: string, description: Decoded once}
            query: {type: string, description: As in the URL}
            headers: {type: array, items: {type: string}}
        visitor:
          type: object
          additionalProperties: false
          required: [ip, country, region, city, asn, agent, device, os, browser, language, referrer_host, kind, visitor, ip_key]
          properties:
            ip: {type: string}
            country: {type: string}
            region: {type: string}
            city: {type: string}
            asn: {type: integer}
            agent: {type: string, description: 'The kind of program: person, search, library …'}
            device: {type: string}
            os: {type: string}
            browser: {type: string}
            language: {type: string}
            referrer_host: {type: string}
            kind: {type: string, description: The kind of click that this visit would be}
            visitor: {type: string, description: 'As in a click; empty for a token without `clicks:read`'}
            ip_key: {type: string, description: 'As in a click; empty for a token without `clicks:read`'}
        lookup:
          type: object
          additionalProperties: false
          required: [domains, by, domain, match, slug, revision]
          properties:
            domains: {type: array, description: 'The domains that were tried, up to the one that matched: the host, the longest existing wildcard, and `*`', items: {type: string}}
            by: {type: string, enum: [nothing, reserved, exact, folded, without slash, nearly, prefix, regex, default target, partner page], description: '`partner page` means that the host is `partner_page_host`, where no link is looked up'}
            domain: {type: string}
            match: {type: string}
            slug: {type: string}
            revision: {type: integer}
        steps:
          type: array
          description: The steps, in order
          items:
            type: object
            additionalProperties: false
            required: [step, result, why]
            properties:
              step: {type: string, enum: [lookup, prefetch, enabled, starts_at, expires_at, fraud, max_clicks, rules, split, target]}
              result: {type: string, enum: [passed, decided, not reached]}
              why: {type: string}
        fraud:
          type: [object, 'null']
          description: Also present if the link is disabled or expired; null if no link matched, or if the browser should ask again
          additionalProperties: false
          required: [score, verdict, reasons, banned, action, signals]
          properties:
            score: {type: integer}
            verdict: {type: string, enum: [valid, suspect, invalid]}
            reasons: {type: array, items: {type: string}}
            banned: {type: boolean, description: 'Always false for a token without `clicks:read`: the response is as if there were no bans'}
            action: {type: string, enum: [flag, reroute, block], description: What happens because of the verdict; flag means that the click is marked}
            signals:
              type: array
              items:
                type: object
                additionalProperties: false
                required: [signal, speaks, points, count, over, within]
                properties:
                  signal: {type: string}
                  speaks: {type: boolean, description: Whether the visit triggers it}
                  points: {type: integer, description: 'Points that it adds to the score if it triggers; 0: it is off'}
                  count: {type: [integer, 'null']}
                  over: {type: [integer, 'null'], description: It triggers if the count is higher}
                  within: {type: string, description: The period over which it counts}
        limit:
          type: [object, 'null']
          description: null if the link has none, or this step wasn't reached
          additionalProperties: false
          required: [max_clicks, left_here, counts]
          properties:
            max_clicks: {type: integer}
            left_here: {type: integer, description: How many clicks this node can redirect without asking the others}
            counts: {type: boolean, description: Whether a visit like this uses up a click}
        rules:
          type: [array, 'null']
          description: The first match decided; null if the link has none, or this step wasn't reached
          items:
            type: object
            additionalProperties: false
            required: [rule, matched, checks]
            properties:
              rule: {type: integer, description: Counted from 0}
              matched: {type: boolean}
              checks: {type: array, items: {$ref: '#/components/schemas/ExplainedCheck'}, description: The rule matches if all of these do}
        split:
          type: [object, 'null']
          description: null if no split was reached
          additionalProperties: false
          required: [sticky, hash, variant]
          properties:
            sticky: {type: boolean}
            hash: {type: string, description: 'Hash of the address and user agent, which determines the variant; a random number if the split isn''t sticky'}
            variant: {type: integer, description: ID of the chosen variant}
        result:
          type: object
          additionalProperties: false
          required: [status, target, kind, verdict, score, reasons, rule, variant, counts]
          properties:
            status: {type: integer}
            target: {type: [string, 'null']}
            kind: {type: string, description: Empty if there would be no record}
            verdict: {type: string}
            score: {type: integer}
            reasons: {type: array, items: {type: string}}
            rule: {type: [integer, 'null']}
            variant: {type: [integer, 'null']}
            counts: {type: boolean, description: Whether limits and stats would count the click}
        notices: {type: array, items: {type: string}, description: 'Why real visitors may get something else, for example because this node can''t detect their countries'}
    ClickData:
      type: object
      description: Where the clicks that each current or former node served, and their counts, are stored
      additionalProperties: false
      required: [protected, datasets]
      properties:
        protected: {type: boolean, description: 'Whether all data that still exists has two reachable, current copies'}
        datasets:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [id, node, owner, copy, state, detail, gaps]
            properties:
              id: {type: string}
              node: {type: string, description: The node that served the clicks}
              owner: {type: string, description: The member that has the original; empty if there is none}
              copy: {type: string, description: The member that has the copy; empty if there is none}
              state:
                type: string
                enum: [copied, copying, single, taking-over, lost, gone]
                description: '`copying`, `single` and `taking-over` mean that there is only one reachable, current copy. `gone`: the data has expired or had no clicks'
              detail: {type: string, description: The reason for the state; may be empty}
              gaps:
                type: array
                description: Periods whose clicks are missing for good
                items:
                  type: object
                  additionalProperties: false
                  required: [node, from, to]
                  properties:
                    node: {type: string}
                    from: {type: string, format: date-time, description: In the year 1 if it is unknown}
                    to: {type: string, format: date-time}
              unshipped:
                type: array
                description: Records of a removed node that the owner has yet to ship
                items:
                  type: object
                  additionalProperties: false
                  required: [sink, records]
                  properties:
                    sink: {type: string}
                    records: {type: integer}
    Alert:
      type: object
      additionalProperties: false
      description: A current problem. Its `name`, `node` and `subject` together identify it.
      required: [name, title, severity, node, subject, message, action, since, pending, muted]
      properties:
        name: {type: string, description: 'Such as `TurnoutSinkDown`'}
        title: {type: string}
        severity: {type: string, enum: [critical, warning, info]}
        node: {type: string, description: Empty if it concerns the whole cluster}
        subject: {type: string, description: 'The sink, partner, target and so on; may be empty'}
        message: {type: string}
        action: {type: string, description: What to do about it}
        since: {type: string, format: date-time, description: 'When it began, or when a node first noticed it after its start'}
        pending: {type: boolean, description: It is too recent to count as a problem}
        muted: {type: boolean}
        link:
          type: object
          additionalProperties: false
          required: [domain, match, slug]
          properties: {domain: {type: string}, match: {type: string}, slug: {type: string}}
        change: {type: string, description: The ID of the change that probably caused it}
    AlertSettings:
      type: [object, 'null']
      additionalProperties: false
      properties:
        webhook: {type: [string, 'null'], description: 'The URL that alerts are posted to, of at most 2 KiB. It is stored and returned as `encrypted:…`, which you can send back to keep it'}
        format: {type: [string, 'null'], enum: [auto, json, slack, discord, teams, null], description: 'Default auto, which recognizes the format from the URL'}
        mute: {type: [array, 'null'], items: {type: string}, description: 'Names of alerts that aren''t posted, and don''t make `turnout status` fail'}

    Cluster:
      type: object
      additionalProperties: false
      required: [id, leader, term, nodes, warnings]
      properties:
        click_data: {$ref: '#/components/schemas/ClickData'}
        id: {type: string}
        leader: {type: string, description: Empty if none is known}
        term: {type: integer}
        warnings: {type: array, items: {type: string}, description: 'The text of the alerts, except for those that `leader` and `nodes` show, and those that need `clicks:read`'}
        alerts: {type: array, items: {$ref: '#/components/schemas/Alert'}}
        nodes:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [id, address, role, state, applied_index, lag, last_contact_ms, version, healthy, unhealthy_since, hint]
            properties:
              id: {type: string}
              address: {type: string}
              role: {type: string, enum: [voter, replica]}
              state: {type: string}
              applied_index: {type: integer}
              lag: {type: integer, description: 'How many entries it was behind the leader when last asked, which happens every second'}
              last_contact_ms: {type: integer, description: '-1 means never'}
              version: {type: string}
              healthy: {type: boolean}
              unhealthy_since: {type: [string, 'null'], format: date-time, description: null while it is healthy}
              hint: {type: string, description: 'What you can do, with the exact command; empty means nothing'}

    Problem:
      type: object
      additionalProperties: false
      required: [type, title, status]
      properties:
        type:
          type: string
          enum:
            - urn:turnout:problem:malformed-json
            - urn:turnout:problem:invalid
            - urn:turnout:problem:bad-parameter
            - urn:turnout:problem:unknown-parameter
            - urn:turnout:problem:disagreement
            - urn:turnout:problem:unexpected-body
            - urn:turnout:problem:not-supported
            - urn:turnout:problem:bad-file
            - urn:turnout:problem:incomplete-body
            - urn:turnout:problem:unauthorized
            - urn:turnout:problem:bad-token
            - urn:turnout:problem:forbidden
            - urn:turnout:problem:not-found
            - urn:turnout:problem:no-such-path
            - urn:turnout:problem:method-not-allowed
            - urn:turnout:problem:exists
            - urn:turnout:problem:undone
            - urn:turnout:problem:irreversible
            - urn:turnout:problem:no-history
            - urn:turnout:problem:busy
            - urn:turnout:problem:too-many-regexes
            - urn:turnout:problem:too-many-bans
            - urn:turnout:problem:newer-links
            - urn:turnout:problem:newer-settings
            - urn:turnout:problem:not-fresh
            - urn:turnout:problem:known-node
            - urn:turnout:problem:address-refused
            - urn:turnout:problem:too-old
            - urn:turnout:problem:cannot-join
            - urn:turnout:problem:last-voter
            - urn:turnout:problem:too-many-voters
            - urn:turnout:problem:too-many-keys
            - urn:turnout:problem:upgrade-pending
            - urn:turnout:problem:missing-member
            - urn:turnout:problem:sink-state
            - urn:turnout:problem:statement-state
            - urn:turnout:problem:precondition-failed
            - urn:turnout:problem:too-large
            - urn:turnout:problem:unsupported-encoding
            - urn:turnout:problem:rejected-lines
            - urn:turnout:problem:rejected-links
            - urn:turnout:problem:empty-set
            - urn:turnout:problem:cannot-hold
            - urn:turnout:problem:idempotency-mismatch
            - urn:turnout:problem:too-many-failures
            - urn:turnout:problem:too-many-requests
            - urn:turnout:problem:internal
            - urn:turnout:problem:no-leader
            - urn:turnout:problem:no-answer
            - urn:turnout:problem:fenced
            - urn:turnout:problem:outcome-unknown
            - urn:turnout:problem:stale
            - urn:turnout:problem:given-up
            - urn:turnout:problem:not-ready
            - urn:turnout:problem:sso-unavailable
            - urn:turnout:problem:stopping
            - urn:turnout:problem:no-space
        title: {type: string}
        status: {type: integer, minimum: 400, maximum: 599}
        detail: {type: string}
        field: {type: string, description: The field or parameter at fault}
        value: {type: string, description: The first 256 bytes of its value}
        line: {type: integer, minimum: 1}
        header: {type: array, description: The column names of a table that was refused because of its columns, items: {type: string}}
        advice: {$ref: '#/components/schemas/Advice'}
        others: {$ref: '#/components/schemas/LineErrors', description: 'Further problems with the same file of sales, costs or partners'}
        doubts: {type: array, description: 'The problems with an imported file that an answer resolves. Answer the first, since that can change the others', items: {$ref: '#/components/schemas/Doubt'}}
        column: {type: integer, minimum: 1}
        revision: {type: integer, minimum: 1, description: 'Only for `precondition-failed`: the current revision; absent if there is none, or it is unknown'}
        scopes: {type: array, items: {$ref: '#/components/schemas/Scope'}, description: You need one of these}
        import: {$ref: '#/components/schemas/ImportResult'}
        links:
          description: The first 1,000 links at fault
          $ref: '#/components/schemas/LinkNames'
        total: {type: integer, minimum: 1, description: How many links are at fault}
