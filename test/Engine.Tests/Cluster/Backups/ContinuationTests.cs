using GrainDb.Engine.Backups;
using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Backups;
using static GrainDb.Engine.Tests.Backups.SavingCluster;

namespace GrainDb.Engine.Tests.Backups;

/// <summary>When a backup goes another way than the usual incremental one.</summary>
public sealed class ContinuationTests
{
    /// <param name="attempts">The oldest first: i failed to continue, f failed otherwise, and d is done.</param>
    /// <param name="triesFull">Whether the next one is full.</param>
    [Theory]
    [InlineData("dii", false)]
    [InlineData("diii", true)]
    [InlineData("diiif", false)]
    [InlineData("diiifiii", true)]
    [InlineData("dfff", false)]
    [InlineData("iiid", false)]
    public void After_three_failed_continuations_the_schedule_tries_one_full_backup(string attempts, bool triesFull)
    {
        List<BackupJobRow> rows = [.. attempts.Select(RowOf)];

        Assert.Equal(triesFull, BackupHistory.KeepsFailingToContinue(rows));

        static BackupJobRow RowOf(char attempt, int hour)
        {
            var at = At(hour);
            var job = new BackupJob(
                $"{hour}",
                BackupJobKind.Backup,
                BackupSchedule.NameAt(at),
                "a",
                $"{at}",
                [],
                default
            )
            {
                State = attempt == 'd' ? BackupJobState.Done : BackupJobState.Failed,
            };
            return new(job, "silo", default) { FailedToContinue = attempt == 'i' };
        }
    }

    /// <param name="hashes">Of a keyspace's parts, the newest first. A dash is an empty, incremental part.</param>
    /// <param name="skipsComparison">Whether the next backup saves it unseen.</param>
    [Theory]
    [InlineData("a", false)]
    [InlineData("ba", false)]
    [InlineData("cba", true)]
    [InlineData("ccba", false)]
    [InlineData("-cba", false)]
    [InlineData("cb-a", false)]
    public void Only_a_keyspace_that_keeps_changing_is_saved_without_a_comparison(string hashes, bool skipsComparison)
    {
        var part = new BackupPart(new() { Name = "e" }, Incarnation: 7, [], false, default, new(0, 0, ""));
        var chain = hashes.Select(hash => new BackupEntry(new("", default), default, default, null)
        {
            FullParts = hash == '-' ? [] : [new(7, $"{hash}")],
        });

        Assert.Equal(skipsComparison, new ContinuedBackup(Manifest: null!, [.. chain]).KeepsChanging(part));
    }
}
