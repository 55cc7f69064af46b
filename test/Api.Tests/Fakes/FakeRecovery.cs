using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Api.Tests.Fakes;

/// <summary>Records requests. One of its two ranges begins empty.</summary>
internal sealed class FakeRecovery : IRecovery
{
    public const string Plan = "0123456789abcdef";

    public List<string> Requests { get; } = [];

    public Task<RecoveryPreview> PreviewAsync(RecoveryRequest request, CancellationToken cancellationToken)
    {
        Requests.Add($"preview {string.Join(',', request.LostNodes)} {request.Keyspace}");
        var (last, range) = (
            Timestamp.FromParts(1000, 0),
            new RangeDescriptor(new(5), "bank", [], [0xff], 1, [new("b", Guid.Empty)])
        );
        var source = new ReplicaRemains(
            range.Id,
            new("a", Guid.Empty),
            default,
            default,
            last,
            RangeConfiguration.Unknown,
            true,
            []
        );
        StrandedRange[] ranges =
        [
            new(range, range.Replicas, source) { Content = new(7, last, [], [], []) },
            new(range with { Id = new(6) }, range.Replicas, Source: null),
        ];
        return Task.FromResult(new RecoveryPreview(Plan, ranges, MayStillServe: true, [], []));
    }

    public Task<OperationView> RecoverAsync(RecoveryRequest request, string plan, CancellationToken cancellationToken)
    {
        Requests.Add($"{plan} {string.Join(',', request.LostNodes)} {request.Keyspace}");
        return Task.FromResult(
            new OperationView(
                "r1",
                OperationKind.Recovery,
                null,
                OperationState.Running,
                default,
                null,
                0,
                [],
                0,
                0,
                null
            )
        );
    }
}
