using GrainDb.Engine.Partitions;

namespace GrainDb.Cluster.Tests.Backups;

/// <summary>How long a job waits for eventual replicas.</summary>
public sealed class QuorumAnswersTests
{
    [Fact]
    public async Task A_quorum_goes_on_without_a_silent_replica() =>
        Assert.Equal(
            2,
            (
                await CollectAsync(Task.FromResult(true), new TaskCompletionSource<bool>().Task, Task.FromResult(true))
            )?.Length
        );

    [Fact]
    public async Task Refusals_are_no_quorum() =>
        Assert.Null(await CollectAsync(Task.FromResult(true), Task.FromResult(false), Task.FromResult(false)));

    private static Task<bool[]?> CollectAsync(params Task<bool>[] calls) =>
        QuorumAnswers
            .CollectAsync(calls, answers => answers.Count(done => done) >= 2, TimeProvider.System)
            .WaitAsync(Hanging.Limit, TestContext.Current.CancellationToken);
}
