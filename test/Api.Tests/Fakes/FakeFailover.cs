using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Regions;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Api.Tests.Fakes;

/// <summary>Records requests. Its list of lost writes has two pages.</summary>
internal sealed class FakeFailover : IFailover
{
    private static readonly TransactionId Transaction = new(new Timestamp(0x10000), 7);

    public List<(string Call, FailoverRequest Request, Timestamp UpTo)> Requests { get; } = [];

    public Task<OperationView> BeginPlannedAsync(FailoverRequest request, CancellationToken cancellationToken) =>
        BeginAsync("planned", request, Timestamp.Zero);

    public Task<OperationView> ForceAsync(
        FailoverRequest request,
        Timestamp acceptLossAfter,
        CancellationToken cancellationToken
    ) => BeginAsync("forced", request, acceptLossAfter);

    public Task<FailoverPreview> PreviewAsync(FailoverRequest request, CancellationToken cancellationToken)
    {
        Requests.Add(("preview", request, Timestamp.Zero));
        return Task.FromResult(
            new FailoverPreview(
                Timestamp.FromParts(1000, 1),
                MayStillServe: true,
                [new("bank", 2, 2)],
                [
                    new("bank", "a"u8.ToArray(), Timestamp.FromParts(1001, 0)),
                    new("bank", [0xff], Timestamp.FromParts(1002, 0)),
                ],
                [new(Transaction, ["bank", "ledger"])],
                [new(new RangeId(9), "local", [], null, 1, [])],
                ["a warning"]
            )
        );
    }

    public Task<LostWritePage> ListLostAsync(
        string keyspace,
        ReadOnlyMemory<byte> after,
        int limit,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        Task.FromResult(
            after.IsEmpty
                ? new LostWritePage(
                    [
                        new(
                            "a"u8.ToArray(),
                            Timestamp.FromParts(1002, 0),
                            Deleted: false,
                            "text/plain",
                            "7"u8.ToArray()
                        )
                        {
                            Failover = "f1",
                        },
                    ],
                    new byte[LostWritePage.PositionBytes],
                    ["eu2"]
                )
                : new LostWritePage(
                    [
                        new("b"u8.ToArray(), Timestamp.FromParts(1001, 0), Deleted: true, "", default)
                        {
                            Failover = "f1",
                            Transaction = Transaction,
                            IsUndecided = true,
                        },
                    ],
                    null,
                    []
                )
        );

    private Task<OperationView> BeginAsync(string call, FailoverRequest request, Timestamp upTo)
    {
        Requests.Add((call, request, upTo));
        return Task.FromResult(
            new OperationView(
                "f1",
                OperationKind.Failover,
                null,
                OperationState.Running,
                DateTimeOffset.UnixEpoch,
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
