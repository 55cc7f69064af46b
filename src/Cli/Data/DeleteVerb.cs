using System.CommandLine;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Data;

internal sealed class DeleteVerb : KeyspaceVerb
{
    private readonly Argument<string?> _key = new("KEY") { Description = "The key.", Arity = ArgumentArity.ZeroOrOne };
    private readonly Option<string> _ifVersion = OptionTypes.IfVersion();
    private readonly Option<string> _level = LevelOption.Create();
    private readonly PrefixDeletion _many;

    public DeleteVerb()
        : base(
            "delete",
            """
            Delete a key, or all keys with a prefix.
            A key that does not exist is no error. Exit code 1: the condition does not hold.
            Example: graindb delete greeting
            """
        )
    {
        Add(_key);
        Add(_ifVersion);
        Add(_level);
        _many = new PrefixDeletion(this);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        if (_many.ReadRange(context, hasKey: context.Get(_key) is not null, text => ToKey(context, text)) is { } range)
        {
            if (context.Get(_ifVersion) is not null)
                throw new VerbException($"{_ifVersion.Name} is for one key.");
            await _many.RunAsync(context, Keyspace(context), range, context.ParseLevel(_level), cancellationToken);
            return ExitCode.Success;
        }

        var key = ToKey(context, context.Get(_key));
        var keyspace = Keyspace(context);
        var level = await context.ReadLevelAsync(_level, keyspace.Name, cancellationToken);
        var existed = true;
        if (context.Get(_ifVersion) is { } version)
        {
            if (!await keyspace.TryDeleteAsync(key, version, cancellationToken))
                throw No(context, key, $"does not have the version {version}");
        }
        else if (await context.Connection.IsEventualAsync(keyspace.Name, cancellationToken))
        {
            existed = await context
                .Connection.Client.EventualKeyspace(keyspace.Name)
                .AtOrDefault(level)
                .DeleteIfExistsAsync(key, cancellationToken);
        }
        else
        {
            existed = await keyspace.DeleteIfExistsAsync(key, cancellationToken);
        }

        if (context.Output.IsJson)
            new Row(key, Value: null, ExpiresAt: null) { IsDeleted = existed, IsOfDelete = true }.PrintJson(
                context.Output
            );
        return ExitCode.Success;
    }
}
