using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace GrainDb.Silo.Tests.Folders;

/// <summary>
/// Which folders of a project use types of which others. A group counts by the folders in it. Folders inside all others
/// are their chapters and do not count. It is read from the source, because the compiled program does not show who uses
/// a constant.
/// </summary>
internal sealed class FolderUses
{
    private const string Root = ".";

    private static readonly CSharpParseOptions WithoutComments = new(documentationMode: DocumentationMode.None);

    /// <summary>Shared by all projects, so that each file is read once.</summary>
    private static readonly PortableExecutableReference[] Assemblies =
    [
        .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!)
            .Split(Path.PathSeparator)
            .Select(path => MetadataReference.CreateFromFile(path)),
    ];

    private readonly SortedDictionary<string, SortedDictionary<string, string>> _uses = new(StringComparer.Ordinal);

    private readonly string[] _groups;

    /// <param name="assembly">Name of the project's assembly, whose internal types others may show it.</param>
    /// <param name="files">Source by path, relative to the project.</param>
    /// <param name="groups">The top folders that only group others.</param>
    public FolderUses(string assembly, IEnumerable<(string Path, string Text)> files, params string[] groups)
    {
        _groups = groups;
        var compilation = CSharpCompilation.Create(
            assembly,
            files.Select(file => CSharpSyntaxTree.ParseText(file.Text, WithoutComments, file.Path)),
            Assemblies.Where(reference => Path.GetFileNameWithoutExtension(reference.FilePath) != assembly),
            new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary, allowUnsafe: true)
        );
        Folders = [.. compilation.SyntaxTrees.Select(FolderOf).Except([Root, "obj"], StringComparer.Ordinal)];
        var declarations = compilation
            .SyntaxTrees.SelectMany(tree => tree.GetRoot().DescendantNodes(HasDeclarations))
            .ToLookup(NameForOthers, StringComparer.Ordinal);
        foreach (var tree in compilation.SyntaxTrees)
        {
            var (from, model) = (FolderOf(tree), compilation.GetSemanticModel(tree));
            foreach (var name in tree.GetRoot().DescendantNodes().OfType<SimpleNameSyntax>())
            {
                // To answer, the compiler binds a whole method. So ask only for names that can show a new use.
                if (declarations[name.Identifier.Text].Any(node => IsNew(from, node) && CanName(name, node)))
                    Add(tree, model.GetSymbolInfo(name));
            }
        }
    }

    /// <summary>The folders that have source.</summary>
    public IReadOnlyList<string> Folders { get; }

    /// <summary>Each folder with each other one that it uses.</summary>
    public IEnumerable<(string From, string To)> Pairs =>
        _uses.SelectMany(from => from.Value.Keys.Select(to => (from.Key, to)));

    /// <summary>Every use: one example for each pair of folders.</summary>
    public IEnumerable<string> All => Pairs.Select(use => Describe(use.From, use.To));

    /// <summary>The example for one of the <see cref="Pairs"/>.</summary>
    public string Describe(string from, string to) => $"{from} -> {to}: {_uses[from][to]}";

    /// <summary>A shortest cycle, one line for each of its uses; empty when there is none.</summary>
    public IReadOnlyList<string> FindCycle() =>
        _uses.Keys.Select(FindCycle).Where(cycle => cycle.Count > 0).MinBy(cycle => cycle.Count) ?? [];

    /// <summary>
    /// The name under which other files find what is declared here: of a type or an extension method.
    /// </summary>
    private static string? NameForOthers(SyntaxNode node) =>
        node switch
        {
            BaseTypeDeclarationSyntax type => type.Identifier.Text,
            DelegateDeclarationSyntax type => type.Identifier.Text,
            MethodDeclarationSyntax { ParameterList.Parameters: [var first, ..] } method
                when first.Modifiers.Any(SyntaxKind.ThisKeyword) => method.Identifier.Text,
            _ => null,
        };

    /// <summary>Others reach a nested type only through the type around it, so that is the use that counts.</summary>
    private static bool HasDeclarations(SyntaxNode node) =>
        node is CompilationUnitSyntax or BaseNamespaceDeclarationSyntax
        || (node is ClassDeclarationSyntax type && type.Modifiers.Any(SyntaxKind.StaticKeyword));

    private string FolderOf(SyntaxTree tree) =>
        tree.FilePath.Split('/') switch
        {
            [var group, var folder, _, ..] when _groups.Contains(group) => $"{group}/{folder}",
            [var folder, _, ..] => folder,
            _ => Root,
        };

    /// <summary>An extension method is named after a dot. A type is not, unless that follows its namespace.</summary>
    private static bool CanName(SimpleNameSyntax name, SyntaxNode declaration)
    {
        if (name.Parent is not MemberAccessExpressionSyntax access || access.Name != name)
            return declaration is not MethodDeclarationSyntax || name.Parent is MemberBindingExpressionSyntax;
        return declaration is MethodDeclarationSyntax
            || declaration.Parent is not BaseNamespaceDeclarationSyntax space
            || space.Name.GetLastToken().Text == access.Expression.GetLastToken().Text;
    }

    private bool IsNew(string from, SyntaxNode declaration) =>
        FolderOf(declaration.SyntaxTree) is var to
        && to != from
        && !(_uses.TryGetValue(from, out var used) && used.ContainsKey(to));

    private void Add(SyntaxTree user, SymbolInfo info)
    {
        var symbol = info.Symbol ?? info.CandidateSymbols.FirstOrDefault();
        if (
            (symbol as INamedTypeSymbol ?? symbol?.ContainingType)?.OriginalDefinition
            is not { DeclaringSyntaxReferences: [var declaration, ..] } type
        )
            return;
        var (from, to) = (FolderOf(user), FolderOf(declaration.SyntaxTree));
        if (from == to)
            return;
        if (!_uses.TryGetValue(from, out var used))
            _uses.Add(from, used = new(StringComparer.Ordinal));
        used.TryAdd(to, $"{Path.GetFileName(user.FilePath)} uses {type.Name}");
    }

    private IReadOnlyList<string> FindCycle(string start)
    {
        var cameFrom = new Dictionary<string, string>(StringComparer.Ordinal);
        var queue = new Queue<string>([start]);
        while (queue.TryDequeue(out var folder))
        {
            foreach (var next in _uses.TryGetValue(folder, out var used) ? used.Keys : Enumerable.Empty<string>())
            {
                if (cameFrom.TryAdd(next, folder))
                    queue.Enqueue(next);
            }
        }

        var cycle = new List<string>();
        for (var to = start; cameFrom.TryGetValue(to, out var from) && (cycle.Count == 0 || to != start); to = from)
            cycle.Insert(0, Describe(from, to));
        return cycle;
    }
}
