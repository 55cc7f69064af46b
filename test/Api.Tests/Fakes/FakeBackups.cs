using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Api.Tests.Fakes;

/// <summary>Records requests, and knows one job.</summary>
internal sealed class FakeBackups : IBackups
{
    private static readonly BackupJob Job = new(
        "j1",
        BackupJobKind.Backup,
        "monday",
        "node1",
        "0000000000010000",
        ["default"],
        DateTimeOffset.UnixEpoch
    );

    public List<object> Requests { get; } = [];

    public Task<BegunJob> BeginBackupAsync(
        BackupRequest request,
        IdempotencyStamp? idempotency,
        CancellationToken cancellationToken
    ) => BeginAsync(request);

    public Task<BegunJob> BeginRestoreAsync(
        RestoreRequest request,
        IdempotencyStamp? idempotency,
        CancellationToken cancellationToken
    ) => BeginAsync(request);

    public Task<BackupList> ListAsync(CancellationToken cancellationToken) =>
        Task.FromResult(new BackupList([], [], [Job]));

    public Task<BackupJob?> GetJobAsync(string id, CancellationToken cancellationToken) =>
        Task.FromResult(id == Job.Id ? Job : null);

    public Task<BackupJob?> CancelAsync(string id, CancellationToken cancellationToken) =>
        GetJobAsync(id, cancellationToken);

    public BackupStatus? GetStatus() => null;

    private Task<BegunJob> BeginAsync(object request)
    {
        Requests.Add(request);
        return Task.FromResult(new BegunJob(Job, IsRepeated: false));
    }
}
