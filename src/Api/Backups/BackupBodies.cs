using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;

namespace GrainDb.Api.Backups;

/// <summary>The body of <c>POST /v1/admin/backups</c>.</summary>
internal sealed record BackupBody
{
    [Description(
        "Name of the new backup, not a path: 1 to 100 of a-z A-Z 0-9 - _ . beginning with a letter or digit. "
            + "The present time by default."
    )]
    public string? To { get; init; }

    [Description("Whether old versions are saved too, so that earlier moments can be restored. True by default.")]
    public bool? History { get; init; }

    [Description(
        "Name of an earlier backup. The new one has only the changes since then, where the retention still has them."
    )]
    public string? Since { get; init; }

    [Description("Keyspaces that are not saved, for example because a range of theirs is lost.")]
    public IReadOnlyList<string?>? LeaveOut { get; init; }
}

/// <summary>The body of <c>POST /v1/admin/restore</c>.</summary>
internal sealed record RestoreBody
{
    [Description("Name of the backup, or latest. Required.")]
    [Required]
    public string? From { get; init; }

    [Description("The moment: a timestamp of 16 hex digits, or an RFC 3339 time. That of the backup by default.")]
    public string? At { get; init; }

    [Description("One keyspace to restore. All by default, which needs a new cluster.")]
    public string? Keyspace { get; init; }

    [Description("A new name for this keyspace.")]
    public string? As { get; init; }

    [Description("Whose backups latest means, if several databases have some: eight digits, as the list shows them.")]
    public string? Database { get; init; }
}

/// <summary>Reads these bodies as strictly as <see cref="Requests.JsonBody"/> says.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    AllowDuplicateProperties = false
)]
[JsonSerializable(typeof(BackupBody))]
[JsonSerializable(typeof(RestoreBody))]
internal sealed partial class BackupJson : JsonSerializerContext;
