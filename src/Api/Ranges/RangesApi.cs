using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Globalization;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Api.Ring;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.HttpResults;

namespace GrainDb.Api.Ranges;

/// <summary>The checkpoint of a range is written.</summary>
internal sealed record RangeCheckpointed(long Range);

/// <summary>The body of <c>POST /v1/ranges/{id}/transfer-leader</c>.</summary>
internal sealed record TransferLeaderBody
{
    [Description("The node that should lead: a live node with a replica of the range.")]
    [Required]
    public string? Node { get; init; }

    /// <summary>Checks the body and returns the node's name.</summary>
    internal string Bind() =>
        RingLimits.IsNodeName(Node)
            ? Node!
            : throw BadInput.Request(
                $"The JSON body is wrong at $.node: it is '{QueryParameters.Shorten(Node ?? "null")}'; "
                    + $"a node name is {RingLimits.NameRule}."
            );
}

/// <summary>A change of leadership that has begun.</summary>
/// <param name="Kind">Always <c>transferLeader</c>.</param>
/// <param name="State"><c>running</c>; <c>GET /v1/ranges/{id}</c> shows the current leader.</param>
/// <param name="Node">The next leader.</param>
internal sealed record LeaderTransfer(string Kind, string State, long Range, string Node);

/// <summary>The body of <c>POST /v1/ranges/{id}/split</c>.</summary>
internal sealed record SplitBody
{
    [Description("The key with which the new range begins. Without a key the range is split in the middle.")]
    public string? At { get; init; }

    [Description("The same as base64url, for keys that are not UTF-8.")]
    public string? At64 { get; init; }
}

/// <summary>A range that was split.</summary>
/// <param name="Id">The operation.</param>
/// <param name="Kind">Always <c>split</c>.</param>
/// <param name="State">Always <c>done</c>: the answer waits for the split.</param>
/// <param name="Range">The range, which keeps the lower part.</param>
/// <param name="NewRange">The new range, with the upper part.</param>
internal sealed record RangeSplitView(string Id, OperationKind Kind, OperationState State, long Range, long NewRange);

/// <summary>A scheduled comparison of an eventual partition's replicas.</summary>
/// <param name="Kind">Always <c>repair</c>.</param>
/// <param name="State"><c>running</c>; <c>GET /v1/ranges/{id}</c> shows when the replicas last agreed.</param>
/// <param name="Range">The partition.</param>
internal sealed record RangeRepair(string Kind, string State, long Range);

/// <summary>Shows ranges, writes their checkpoints, moves their leaders, and repairs eventual partitions.</summary>
internal sealed class RangesApi(IClusterView cluster, IEventualStore eventual, ApiOptions options)
{
    public async Task<Ok<RangeList>> ListAsync(HttpContext context)
    {
        var query = QueryParameters.Read(context, "keyspace", "unhealthy");
        var keyspace = query.Text("keyspace");
        if (keyspace is not null)
            KeyAddress.CheckKeyspace(keyspace);
        using var deadline = Deadline.Start(context);
        var ranges = await cluster.GetRangesAsync(keyspace, query.Flag("unhealthy"), deadline.Token);
        string[] few =
        [
            .. ranges
                .Where(range => range.HasFewReplicas)
                .Select(range => range.Descriptor.Keyspace)
                .Distinct(StringComparer.Ordinal),
        ];
        return TypedResults.Ok(
            new RangeList([.. ranges.Select(RangeView.Of)]) { KeyspacesWithFewReplicas = few is [] ? null : few }
        );
    }

    public async Task<Ok<RangeView>> GetAsync(string id, HttpContext context)
    {
        QueryParameters.Read(context);
        using var deadline = Deadline.Start(context);
        return TypedResults.Ok(RangeView.Of(await cluster.GetRangeAsync(Parse(id), deadline.Token)));
    }

    public async Task<Accepted<RangeCheckpointed>> CheckpointAsync(string id, HttpContext context)
    {
        QueryParameters.Read(context);
        using var deadline = Deadline.StartLong(context);
        var range = Parse(id);
        await cluster.CheckpointAsync(range, deadline.Token);
        return TypedResults.Accepted($"/v1/ranges/{range}", new RangeCheckpointed(range.Value));
    }

    public async Task<Accepted<LeaderTransfer>> TransferLeaderAsync(string id, HttpContext context)
    {
        QueryParameters.Read(context);
        var range = Parse(id);
        var node = (
            await JsonBody.ReadAsync(context, RangeJson.Default.TransferLeaderBody, options.MaxRequestBytes)
        ).Bind();
        using var deadline = Deadline.Start(context);
        await cluster.TransferLeaderAsync(range, node, deadline.Token);
        return TypedResults.Accepted(
            $"/v1/ranges/{range}",
            new LeaderTransfer("transferLeader", "running", range.Value, node)
        );
    }

    public async Task<Accepted<RangeSplitView>> SplitAsync(string id, HttpContext context)
    {
        QueryParameters.Read(context);
        var range = Parse(id);
        var body = await JsonBody.ReadOptionalAsync(context, RangeJson.Default.SplitBody, options.MaxRequestBytes);
        ReadOnlyMemory<byte>? key = null;
        if (body is not (null or { At: null, At64: null }))
        {
            if (body is { At: not null, At64: not null })
                throw BadInput.Request("Give either at or at64.");
            var bytes = JsonOperands.Bytes(body.At, body.At64, "at64");
            key = KeyDecoder.CheckLength(bytes) is { } wrong ? throw new GrainDbException(wrong) : bytes;
        }

        using var deadline = Deadline.StartLong(context);
        var split = await cluster.SplitAsync(range, key, deadline.Token);
        var operation = OperationView.IdOfSplit(split.Id);
        return TypedResults.Accepted(
            $"/v1/operations/{operation}",
            new RangeSplitView(operation, OperationKind.Split, OperationState.Done, range.Value, split.Id.Value)
        );
    }

    public async Task<Accepted<RangeRepair>> RepairAsync(string id, HttpContext context)
    {
        QueryParameters.Read(context);
        var range = Parse(id);
        return
            await eventual.RepairAsync(range, KeyRequest.ReadTimeout(context.Request.Headers), context.RequestAborted)
                is { } failure
            ? throw new GrainDbException(failure)
            : TypedResults.Accepted($"/v1/ranges/{range}", new RangeRepair("repair", "running", range.Value));
    }

    internal static RangeId Parse(string id) =>
        long.TryParse(id, NumberStyles.None, CultureInfo.InvariantCulture, out var value)
            ? new RangeId(value)
            : throw BadInput.Of(
                ErrorCode.RangeNotFound,
                $"There is no range '{QueryParameters.Shorten(id)}'; the id of a range is a number."
            );
}
