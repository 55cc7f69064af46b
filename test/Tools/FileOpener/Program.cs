// Opens each new file below a directory for a while, only to read, as an indexer or a backup program does.
// It does not share deletion, so Windows refuses to rename or delete the file meanwhile. It runs until it is killed.
if (args is not [var directory] || !Directory.Exists(directory))
{
    await Console.Error.WriteLineAsync("usage: GrainDb.FileOpener DIRECTORY");
    return 2;
}

var holdTime = TimeSpan.FromSeconds(1.5);
var opened = new HashSet<string>(StringComparer.Ordinal);

// A temporary file can be renamed within milliseconds.
using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(2));
while (await timer.WaitForNextTickAsync())
{
    if (Attempt(() => Directory.GetFiles(directory, "*", SearchOption.AllDirectories)) is not { } paths)
        continue;
    opened.IntersectWith(paths); // a name that comes back is a new file
    foreach (var path in paths.Where(path => !opened.Contains(path)))
    {
        if (Attempt(() => File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite)) is not { } file)
            continue;
        opened.Add(path);
        _ = CloseLaterAsync(file);
        Console.WriteLine($"opened {Path.GetRelativePath(directory, path)}");
    }
}

return 0;

async Task CloseLaterAsync(IDisposable file)
{
    using (file)
        await Task.Delay(holdTime);
}

static T? Attempt<T>(Func<T> use)
    where T : class
{
    try
    {
        return use();
    }
    catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
    {
        // It is gone, or its owner does not share it.
        return null;
    }
}
